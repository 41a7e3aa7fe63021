package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/test/scenario/evidence"
	"github.com/kesita/platform/worker/product/client"
	"github.com/kesita/platform/worker/product/store"
)

// A text that makes the provider ask, and what the user answers.
const (
	notice       = "The lecture is in [ask: In which room?]."
	noticeAnswer = "the old library"
)

// signIn creates the tenant and a user, as an operator does.
func (s *scenario) signIn(ctx context.Context) error {
	owner, err := pgx.Connect(ctx, s.place.databases["product"]["owner"])
	if err != nil {
		return err
	}
	defer func() { _ = owner.Close(context.WithoutCancel(ctx)) }()
	if _, err := store.CreateTenant(ctx, owner, tenant); err != nil {
		return err
	}
	key, err := store.Grant(ctx, owner, tenant, "scenario")
	s.user = client.New(tenant, key)
	return err
}

// awaitQuestion submits the notice, and waits until the provider has asked.
func (s *scenario) awaitQuestion(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, s.patience(), errors.New("the provider did not ask in time"))
	defer cancel()
	svc := s.services[0]
	if s.asked, err = s.user.Submit(ctx, svc.api, client.Request{Title: "notice", Body: notice}); err != nil {
		return err
	}
	svc.Items = append(svc.Items, evidence.Item{
		ID: s.asked.TaskID.String(), Document: "notice", WorkflowID: s.asked.WorkflowID, Key: s.asked.IdempotencyKey(), Answer: noticeAnswer,
	})
	return until(ctx, func() (bool, error) {
		status, err := s.user.Status(ctx, svc.api, s.asked.TaskID)
		if status.State.Finished() {
			return false, fmt.Errorf("the task ended without a question: %s %s", status.State, status.Failure)
		}
		if status.Question != "" {
			s.say("a first task waits for its user to answer a question: %q", status.Question)
		}
		return status.Question != "", err
	})
}

// answerQuestion comes after the kill.
func (s *scenario) answerQuestion(ctx context.Context) error {
	s.say("the user answers while %s is dead: %q", s.services[0].Loss.Worker, noticeAnswer)
	return s.user.Answer(ctx, s.services[0].api, s.asked.TaskID, 1, noticeAnswer)
}
