//go:build !kesita_demo

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
)

type upCommand struct {
	options
	containers
	Timing string `default:"0.2" help:"demo (a lease of 7.5 s), production (75 s), or a factor. Default: 0.2, a lease of 15 s."`
}

// Run implements kong's command. What it made stays, whatever happened, until down removes it.
func (c upCommand) Run(ctx context.Context, out io.Writer) error {
	scratch, err := os.MkdirTemp("", "kesita-up-")
	if err != nil {
		return fmt.Errorf("make temporary folder: %w", err)
	}
	defer func() { _ = os.RemoveAll(scratch) }() // a temporary folder: the result does not depend on it
	s, err := c.prepare(ctx, c.Timing, scratch)
	if err != nil {
		return err
	}
	defer s.close()
	screen := newScreen(out)
	c.say, c.profile, c.timing = screen.say, c.Timing, s.timing
	s.platform, s.say = &c.containers, screen.say
	screen.begin(s)
	if err := screen.run(ctx, s); err != nil {
		return fmt.Errorf("%w; it stays as it is until make down", err)
	}
	if err := screen.showCommands(ctx, s, c.environment()); err != nil {
		return err
	}
	screen.command("the command line, without this tree", "docker exec "+c.Name+"-console kesita doctor")
	fmt.Fprintln(out, "\nIt stays up until make down.")
	return nil
}

type imageCommand struct{ containers }

// Run implements kong's command.
func (c imageCommand) Run(ctx context.Context, out io.Writer) error {
	if err := c.open(ctx); err != nil {
		return err
	}
	ids, err := c.images(ctx)
	for _, name := range slices.Sorted(maps.Keys(ids)) {
		if _, err := c.engine.Docker(ctx, "tag", ids[name], "kesita/"+name+":dev"); err != nil {
			return err
		}
		fmt.Fprintf(out, "kesita/%s:dev\t%s\n", name, ids[name])
	}
	return err
}

type downCommand struct{ containers }

// Run implements kong's command.
func (c downCommand) Run(ctx context.Context, out io.Writer) error {
	if _, err := os.Stat(c.State); errors.Is(err, os.ErrNotExist) {
		fmt.Fprintln(out, "nothing is up")
		return nil
	}
	if err := c.open(ctx); err != nil {
		return err
	}
	if err := errors.Join(c.sweep(ctx), c.engine.Close(ctx)); err != nil {
		return err
	}
	if err := os.RemoveAll(c.State); err != nil {
		return fmt.Errorf("remove state: %w", err)
	}
	fmt.Fprintf(out, "%s is down: no container, network, volume or state is left. Images stay.\n", c.Name)
	return nil
}
