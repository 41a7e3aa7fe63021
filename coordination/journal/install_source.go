package journal

import _ "embed" // the SQL

//go:embed sql/install_catalog.sql
var catalogSQL string

//go:embed sql/run_client.sql
var clientSQL string

//go:embed sql/run_checkpoint.sql
var checkpointSQL string

//go:embed sql/run_replay.sql
var replaySQL string

//go:embed sql/run_merged.sql
var mergedSQL string

//go:embed sql/run_wait.sql
var waitSQL string

//go:embed sql/run_children.sql
var childrenSQL string

//go:embed sql/run_declaration.sql
var declarationSQL string

//go:embed sql/run_version.sql
var versionSQL string

//go:embed sql/run_schedule.sql
var scheduleSQL string

//go:embed sql/run_queues.sql
var queuesSQL string

//go:embed sql/recovery_takeover.sql
var takeoverSQL string

//go:embed sql/recovery_early.sql
var earlySQL string

//go:embed sql/recovery_set_aside.sql
var setAsideSQL string

//go:embed sql/recovery_misfits.sql
var misfitsSQL string

//go:embed sql/recovery_move.sql
var moveSQL string

//go:embed sql/install_upgrade.sql
var upgradeSQL string

//go:embed sql/recovery_strays.sql
var straysSQL string

//go:embed sql/recovery_rejoin.sql
var rejoinSQL string

//go:embed sql/recovery_quarantine.sql
var quarantineSQL string

//go:embed sql/recovery_records.sql
var recordsSQL string

//go:embed sql/recovery_retention.sql
var retentionSQL string

//go:embed sql/operator_executors.sql
var executorsSQL string

//go:embed sql/run_cancel.sql
var cancelSQL string

//go:embed sql/operator_retry.sql
var retrySQL string

//go:embed sql/run_priority.sql
var prioritySQL string

//go:embed sql/run_sdk_calls.sql
var sdkCallsSQL string

//go:embed sql/run_wake.sql
var wakeSQL string

//go:embed sql/operator_pause.sql
var pauseSQL string

//go:embed sql/inspect_step_reports.sql
var stepReportsSQL string

//go:embed sql/inspect_multixacts.sql
var multixactsSQL string

//go:embed sql/install_before_upgrade.sql
var beforeUpgradeSQL string

//go:embed sql/run_unread.sql
var unreadSQL string

//go:embed sql/run_replace.sql
var replaceSQL string

//go:embed sql/run_admission.sql
var admissionSQL string

//go:embed sql/recovery_needed.sql
var neededSQL string

//go:embed sql/run_partitions.sql
var partitionsSQL string

//go:embed sql/run_claim.sql
var claimSQL string

//go:embed sql/install_triggers.sql
var triggersSQL string

// Source returns the SQL that defines the journal's functions, triggers and tables, in the order in
// which it must be executed. Build.Install executes it.
func Source() []string {
	return []string{
		beforeUpgradeSQL, catalogSQL, clientSQL, sdkWorkflowsSQL, checkpointSQL, waitSQL, childrenSQL, sdkCallsSQL, replaySQL, mergedSQL, declarationSQL, versionSQL, scheduleSQL,
		queuesSQL, wakeSQL, waitingClaimsSQL, verdictSQL, takeoverSQL, earlySQL, misfitsSQL, setAsideSQL, straysSQL, quarantineSQL, recordsSQL, retentionSQL,
		executorsSQL, cancelSQL, retrySQL, prioritySQL, pauseSQL, handoverSQL, rejoinSQL, stopSQL, moveSQL, stepReportsSQL, serviceSQL,
		reasonsSQL, failingSQL, multixactsSQL, forkSQL, unreadSQL, replaceSQL, neededSQL, partitionsSQL, claimSQL, admissionSQL, triggersSQL, upgradeSQL,
	}
}
