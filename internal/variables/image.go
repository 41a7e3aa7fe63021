package variables

import (
	"fmt"
	"regexp"
)

// ofImage returns the variables with which the modules run an image as something other than a worker.
func ofImage() []Variable {
	return []Variable{
		{
			Name: ImageDigest, Accepts: "sha256: and 64 hexadecimal digits", ReadBy: []Program{ByOperator},
			About: "the image that runs adopt; when it returns in a rollback, the application's own migration is left out",
		},
		{
			Name: FailedMigrations, Accepts: "a whole number", ReadBy: []Program{ByMigration},
			About: "set by the Kubernetes Job; from 2 on, the migration does nothing and exits with 0, so that the apply can report the failures",
		},
		{
			Name: Command, Accepts: "one of the operator's commands", ReadBy: []Program{ByAdopted},
			About: "makes HandleCommands ignore the arguments before this word, such as a subcommand in the image's ENTRYPOINT",
		},
	}
}

var imageDigest = regexp.MustCompile(`^sha256:[0-9a-f]{64}$`)

// ReadImageDigest returns the digest of the running image, or "" if it is not known. The error matches ErrConfiguration.
func ReadImageDigest(environ map[string]string) (string, error) {
	digest := environ[ImageDigest]
	if digest != "" && !imageDigest.MatchString(digest) {
		return "", fmt.Errorf("%w: %s must be sha256: and 64 hexadecimal digits", ErrConfiguration, ImageDigest)
	}
	return digest, nil
}
