package workflow_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/coordination/workflow/workflowtest"
)

// Invoice is a workflow's input. Inputs are stored in the journal, so it holds only an identifier.
type Invoice struct{ Number string }

const day = 24 * time.Hour

// The row, the event and the checkpoint are committed together.
func ExampleRunTransaction() {
	kit := workflowtest.New(test, workflowtest.OnDatabase(os.Getenv("OWNER_DATABASE_URL"))) // in a service: the *app.Worker
	workflow.Register(kit, "invoices.book", func(ctx workflow.Context, in Invoice) (int, error) {
		return workflow.RunTransaction(ctx, "book", func(ctx context.Context, tx pgx.Tx) (entry int, _ error) {
			if err := tx.QueryRow(ctx, `insert into invoices.entry (invoice) values ($1) returning id`, in.Number).Scan(&entry); err != nil {
				return 0, err
			}
			return entry, workflow.SetEvent(ctx, "entry", entry)
		})
	})
	kit.Submit(workflow.Request{Queue: "invoices", Workflow: "invoices.book", ID: "book/1", Input: Invoice{"1"}})
	fmt.Printf("booked as entry %s\n", kit.Events("book/1")["entry"])
}

// A workflow waits for a payment, and counts a reminder every 14 days.
func ExampleReceive() {
	kit := workflowtest.New(test)
	workflow.Register(kit, "invoices.chase", func(ctx workflow.Context, _ Invoice) (int, error) {
		for reminders := 1; ; reminders++ {
			if cents, err := workflow.Receive[int](ctx, "paid", 14*day); !errors.Is(err, workflow.ErrTimeout) {
				return cents, err
			}
			if err := workflow.SetEvent(ctx, "reminders", reminders); err != nil {
				return 0, err
			}
		}
	})

	kit.Submit(workflow.Request{Queue: "invoices", Workflow: "invoices.chase", ID: "a"})
	kit.Advance(30 * day)
	kit.Send("a", "paid", 1200)
	var cents int
	err := kit.Result("a", &cents)
	fmt.Printf("%d cents after %s reminders, %v\n", cents, kit.Events("a")["reminders"], err)
	// Output: 1200 cents after 2 reminders, <nil>
}

// A workflow collects lines until none has come for a minute. No line can slip in while it prints them.
func ExampleReceiveOrClose() {
	kit := workflowtest.New(test)
	workflow.Register(kit, "invoices.batch", func(ctx workflow.Context, lines []string) (int, error) {
		for {
			line, err := workflow.ReceiveOrClose[string](ctx, "line", time.Minute)
			if errors.Is(err, workflow.ErrTimeout) {
				return workflow.RunStep(ctx, "print", func(context.Context) (int, error) { return fmt.Println(lines) })
			} else if err != nil {
				return 0, err
			}
			lines = append(lines, line)
		}
	})

	kit.Submit(workflow.Request{Queue: "invoices", Workflow: "invoices.batch", ID: "a"})
	kit.Send("a", "line", "bread")
	kit.Send("a", "line", "milk")
	kit.Advance(time.Minute)
	// Output: [bread milk]
}

// An invoice is edited twice, and rendered once, a minute after the last edit.
func ExampleClient_SubmitOrReplace() {
	kit := workflowtest.New(test) // in an application: client.SubmitOrReplace(ctx, db, key, request)
	workflow.Register(kit, "invoices.render", func(ctx workflow.Context, edit string) (int, error) {
		return workflow.RunStep(ctx, "render", func(context.Context) (int, error) { return fmt.Println("rendered the", edit) })
	})

	for _, edit := range []string{"first edit", "second edit"} {
		done := kit.SubmitOrReplace("invoice-7", workflow.Request{Queue: "invoices", Workflow: "invoices.render", Input: edit, Delay: time.Minute})
		fmt.Println(done.Outcome)
	}
	kit.Advance(time.Minute)
	// Output:
	// added
	// replaced
	// rendered the second edit
}

// One call begins in a minute, and each customer has one open call, which lasts for an hour.
func ExampleRate() {
	kit := workflowtest.New(test, // in a service: Service.Rates and Service.OpenPerPartition
		workflowtest.WithRate("calls", workflow.Rate{Starts: 1, Per: time.Minute}), workflowtest.WithOpenPerPartition("calls", 1))
	workflow.Register(kit, "invoices.call", func(ctx workflow.Context, _ any) (any, error) {
		_, err := workflow.RunStep(ctx, "dial", func(ctx context.Context) (int, error) {
			return fmt.Println(kit.Now().Format("15:04"), workflow.ID(ctx))
		})
		if err != nil {
			return nil, err
		}
		return nil, workflow.Sleep(ctx, time.Hour)
	})

	for i, customer := range []string{"ann", "ann", "bob"} {
		kit.Submit(workflow.Request{Queue: "calls", Workflow: "invoices.call", ID: fmt.Sprint(customer, i), Partition: customer})
	}
	kit.Advance(day)
	// Output:
	// 12:00 ann0
	// 12:01 bob2
	// 13:00 ann1
}

// A subscription never ends. Each round begins on the current version, so a new one may change its steps.
func ExampleContinueOnCurrentVersion() {
	kit := workflowtest.New(test)
	deploy := func(step string) {
		workflow.Register(kit, "invoices.subscription", func(ctx workflow.Context, round int) (any, error) {
			if _, err := workflow.Receive[bool](ctx, "due", workflow.Forever); err != nil {
				return nil, err
			}
			if _, err := workflow.RunStep(ctx, step, func(context.Context) (int, error) { return fmt.Println(round, step) }); err != nil {
				return nil, err
			}
			return nil, workflow.ContinueOnCurrentVersion(ctx, round+1)
		})
	}

	deploy("send letter")
	kit.Submit(workflow.Request{Queue: "invoices", Workflow: "invoices.subscription", ID: "a", Input: 1})
	kit.Send("a", "due", true)
	deploy("send mail")
	kit.Send("a", "due", true)
	// Output:
	// 1 send letter
	// 2 send mail
}

// A step that calls another system is retried while that system is unreachable or busy. An answer
// that rejects the request is final.
func ExampleRunStep() {
	kit := workflowtest.New(test)
	back := kit.Now().Add(time.Minute)
	client := workflowtest.HTTP(func(w http.ResponseWriter, _ *http.Request) { // in a service: Worker.HTTP
		if kit.Now().Before(back) {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	workflow.Register(kit, "invoices.collect", func(ctx workflow.Context, in Invoice) (string, error) {
		return workflow.RunStep(ctx, "collect", func(ctx context.Context) (string, error) {
			request, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://bank.example/collect/"+in.Number, http.NoBody)
			if err != nil {
				return "", err
			}
			request.Header.Set("Idempotency-Key", in.Number) // it may be sent twice
			response, err := client.Do(request)
			if err != nil {
				return "", err
			}
			if response.StatusCode == http.StatusNotFound {
				err = workflow.Final(errors.New("the bank does not know this invoice"))
			} else if response.StatusCode != http.StatusOK {
				err = errors.New(response.Status)
			}
			return "collected", errors.Join(err, response.Body.Close())
		}, workflow.Tries(20), workflow.Budget(time.Hour))
	})

	kit.Submit(workflow.Request{Queue: "invoices", Workflow: "invoices.collect", ID: "a", Input: Invoice{"1"}})
	fmt.Println(kit.Tries("collect"), "tries,", kit.Result("a", nil))
	// Output: 9 tries, <nil>
}

// The workflow is submitted in the same transaction as the caller's own row, so either both exist
// or neither does.
func ExampleClient_Submit() {
	ctx, url := context.Background(), os.Getenv("API_DATABASE_URL")
	client, err := workflow.OpenClient(ctx, url, "kesita-shop", workflow.CurrentVersion)
	if err != nil {
		panic(err)
	}
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		panic(err)
	}
	err = pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `insert into invoices.invoice values ($1)`, "2"); err != nil {
			return err
		}
		return client.Submit(ctx, tx, workflow.Request{Queue: "invoices", Workflow: "invoices.remind", ID: "remind/2", Input: Invoice{"2"}})
	})
	if err := errors.Join(err, conn.Close(ctx)); err != nil {
		panic(err)
	}
}

// A receiver asks for a pause of ten minutes. The workflow occupies no slot until its next try.
func ExampleRunStep_retryAfter() {
	kit := workflowtest.New(test)
	client := workflowtest.HTTP(func(w http.ResponseWriter, _ *http.Request) { // in a service: Worker.HTTP
		if fmt.Println("request at", kit.Now().Format("15:04")); kit.Tries("post") == 1 {
			w.Header().Set("Retry-After", "600")
			w.WriteHeader(http.StatusTooManyRequests)
		}
	})
	workflow.Register(kit, "webhook", func(ctx workflow.Context, url string) (int, error) {
		return workflow.RunStep(ctx, "post", func(ctx context.Context) (int, error) {
			request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, http.NoBody)
			if err != nil {
				return 0, err
			}
			response, err := client.Do(request)
			if err != nil {
				return 0, err
			}
			if response.StatusCode != http.StatusOK {
				err = errors.New(response.Status)
			}
			return response.StatusCode, errors.Join(err, response.Body.Close())
		})
	})

	kit.Submit(workflow.Request{Queue: "webhooks", Workflow: "webhook", ID: "a", Input: "https://customer.example/paid"})
	// Output:
	// request at 12:00
	// request at 12:10
}

// A long step gives up its slot when its workflow is cancelled.
func ExampleStopOnCancel() {
	kit := workflowtest.New(test)
	workflow.Register(kit, "film", func(ctx workflow.Context, frames int) (int, error) {
		return workflow.RunStep(ctx, "render", func(ctx context.Context) (int, error) {
			for frame := range frames {
				if err := ctx.Err(); err != nil {
					fmt.Println("stopped at frame", frame)
					return 0, err
				}
			}
			return frames, nil
		}, workflow.StopOnCancel())
	})

	kit.CancelIn("render") // in an application: Client.Cancel
	kit.Submit(workflow.Request{Queue: "films", Workflow: "film", ID: "a", Input: 1000})
	fmt.Println(kit.Result("a", nil))
	// Output:
	// stopped at frame 0
	// the workflow was cancelled
}

func mailing(ctx workflow.Context, addresses []string) (sent int, err error) {
	letters := make([]workflow.Child[bool], len(addresses))
	for i, address := range addresses {
		if letters[i], err = workflow.Start[bool](ctx, workflow.Request{Queue: "mail", Workflow: "letter", Input: address}); err != nil {
			return 0, err
		}
	}
	results, err := workflow.AwaitAll(ctx, letters)
	for _, result := range results {
		if result.Err == nil {
			sent++
		}
	}
	return sent, err
}

// One child fails, and the parent still gets the results of the others.
func ExampleAwaitAll() {
	kit := workflowtest.New(test)
	workflow.Register(kit, "mailing", mailing)
	workflow.Register(kit, "letter", func(_ workflow.Context, address string) (bool, error) {
		if address == "" {
			return false, errors.New("no address")
		}
		return true, nil
	})

	kit.Submit(workflow.Request{Queue: "mail", Workflow: "mailing", ID: "a", Input: []string{"Mill Lane", "", "High Street"}})
	var sent int
	err := kit.Result("a", &sent)
	fmt.Println(sent, err)
	// Output: 2 <nil>
}

// The carrier that answers first gets the order.
func ExampleAwaitFirst() {
	kit := workflowtest.New(test)
	workflow.Register(kit, "quote", func(ctx workflow.Context, carrier string) (string, error) {
		return carrier, workflow.Sleep(ctx, map[string]time.Duration{"ship": day, "lorry": time.Hour}[carrier])
	})
	workflow.Register(kit, "tender", func(ctx workflow.Context, carriers []string) (_ string, err error) {
		quotes := make([]workflow.Child[string], len(carriers))
		for i, carrier := range carriers {
			if quotes[i], err = workflow.Start[string](ctx, workflow.Request{Queue: "freight", Workflow: "quote", Input: carrier}); err != nil {
				return "", err
			}
		}
		first, err := workflow.AwaitFirst(ctx, quotes)
		if err != nil {
			return "", err
		}
		return quotes[first].Result(ctx)
	})

	kit.Submit(workflow.Request{Queue: "freight", Workflow: "tender", ID: "a", Input: []string{"ship", "lorry"}})
	kit.Advance(time.Hour)
	var carrier string
	err := kit.Result("a", &carrier)
	fmt.Println(carrier, err)
	// Output: lorry <nil>
}

// Children run concurrently if the parent starts all of them before it waits for the first.
func ExampleStart() {
	kit := workflowtest.New(test)
	workflow.Register(kit, "square", func(_ workflow.Context, n int) (int, error) { return n * n, nil })
	workflow.Register(kit, "sum", func(ctx workflow.Context, numbers []int) (sum int, err error) {
		children := make([]workflow.Child[int], len(numbers))
		for i, n := range numbers {
			if children[i], err = workflow.Start[int](ctx, workflow.Request{Queue: "maths", Workflow: "square", Input: n}); err != nil {
				return 0, err
			}
		}
		for _, child := range children {
			square, err := child.Result(ctx)
			if err != nil {
				return 0, err
			}
			sum += square
		}
		return sum, nil
	})

	kit.Submit(workflow.Request{Queue: "maths", Workflow: "sum", ID: "a", Input: []int{3, 4}})
	var sum int
	err := kit.Result("a", &sum)
	fmt.Println(sum, err)
	// Output: 25 <nil>
}

func ExampleSchedule() {
	kit := workflowtest.New(test)
	workflow.Register(kit, "summary", func(ctx workflow.Context, tick time.Time) (int, error) {
		return workflow.RunStep(ctx, "print", func(context.Context) (int, error) { return fmt.Println(tick.Format(time.RFC1123Z)) })
	})
	if err := workflow.Schedule(kit, workflow.Cron{Spec: "30 2 * * TUE,FRI", Zone: "Europe/Berlin", Queue: "nightly", Workflow: "summary"}); err != nil {
		panic(err)
	}
	kit.Advance(7 * day)
	// Output:
	// Tue, 08 Jan 2030 02:30:00 +0100
	// Fri, 11 Jan 2030 02:30:00 +0100
}

func letter(context.Context) (string, error) { return "a letter", nil }
func mail(context.Context) (string, error)   { return "a mail", nil }

func bill(ctx workflow.Context, _ string) (string, error) {
	byMail, err := workflow.Changed(ctx, "by mail")
	if err != nil {
		return "", err
	}
	var sent string
	if byMail {
		sent, err = workflow.RunStep(ctx, "mail", mail)
	} else {
		sent, err = workflow.RunStep(ctx, "letter", letter)
	}
	if err != nil {
		return "", err
	}
	return sent, workflow.Sleep(ctx, 14*day)
}

// A step is replaced while a workflow that ran the old step is asleep. bill is the new code;
// docs/workflows.md shows it too.
func ExampleChanged() {
	kit := workflowtest.New(test)
	workflow.Register(kit, "bill", func(ctx workflow.Context, _ string) (string, error) {
		sent, err := workflow.RunStep(ctx, "letter", letter)
		if err != nil {
			return "", err
		}
		return sent, workflow.Sleep(ctx, 14*day)
	})
	kit.Submit(workflow.Request{Queue: "bills", Workflow: "bill", ID: "old"})

	workflow.Register(kit, "bill", bill) // the deploy
	kit.Submit(workflow.Request{Queue: "bills", Workflow: "bill", ID: "new"})
	kit.Advance(14 * day)
	for _, id := range []string{"old", "new"} {
		var sent string
		err := kit.Result(id, &sent)
		fmt.Println(id, "got", sent, err)
	}
	// Output:
	// old got a letter <nil>
	// new got a mail <nil>
}

func check(context.Context) (bool, error) { return true, nil }

func watch(ctx workflow.Context, checks int) (int, error) {
	for ; ; checks++ {
		long, err := workflow.ShouldContinue(ctx)
		if err != nil {
			return 0, err
		}
		if long {
			return 0, workflow.Continue(ctx, checks)
		}
		_, err = workflow.Receive[bool](ctx, "stop", time.Hour)
		if !errors.Is(err, workflow.ErrTimeout) {
			return checks, err
		}
		if _, err := workflow.RunStep(ctx, "check", check); err != nil {
			return 0, err
		}
	}
}

// A workflow runs far more steps than one history may hold. docs/workflows.md shows the function
// watch.
func ExampleContinue() {
	kit := workflowtest.New(test, workflowtest.WithLimits(workflow.Limits{Steps: 100}))
	workflow.Register(kit, "watch", watch)
	kit.Submit(workflow.Request{Queue: "monitors", Workflow: "watch", ID: "site"})
	kit.Advance(10 * day)
	kit.Send("site", "stop", true)
	var checks int
	err := kit.Result("site", &checks)
	fmt.Println(checks, err)
	// Output: 240 <nil>
}
