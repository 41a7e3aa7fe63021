package operator

import "errors"

// executorsSignalCommand lets infra/verify kill and freeze a worker through kubectl exec, in an image
// that has no kill. The signal 0 only checks that it could.
type executorsSignalCommand struct {
	Signal string `arg:"" enum:"0,KILL,STOP" help:"0, KILL or STOP."`
}

// Run implements kong's command.
func (c executorsSignalCommand) Run(s *Session) error {
	if s.Getenv("KUBERNETES_SERVICE_HOST") == "" {
		return Refused(errors.New("this command works only in the pod of a worker"))
	}
	if err := signalWorker(c.Signal); err != nil {
		return Refused(err)
	}
	return nil
}
