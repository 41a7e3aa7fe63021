package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const failedAssertion = "    alerts_test.go:24: \n" +
	"        \tError Trace:\talerts_test.go:24\n" +
	"        \tError:      \tShould be empty\n" +
	"        \tTest:       \tTestStaging/Alerts\n"

func TestReasons_KeepsOnlyTheFailedAssertions(t *testing.T) {
	const others = "=== NAME  TestStaging/Pods\n" +
		"    api_test.go:170: logs and events are in a folder\n        NAME  READY\n" +
		"TestStaging/Pods retry.go:159: terraform [apply]\n"
	require.Empty(t, reasons(others))
	require.Equal(t, []string{failedAssertion, failedAssertion, failedAssertion}, reasons(others+failedAssertion+failedAssertion+others+failedAssertion))
}

func TestReasons_KeepsBothEndsOfALongAssertion(t *testing.T) {
	const last = "        \tMessages:   \tnormal work raised alerts\n"
	found := reasons(failedAssertion + strings.Repeat("        \t            \ta line of a long difference\n", 100) + last)
	require.Len(t, found, 1)
	require.True(t, strings.HasPrefix(found[0], failedAssertion) && strings.HasSuffix(found[0], last), found[0])
	require.Equal(t, longestReason+1, strings.Count(found[0], "\n"))
}
