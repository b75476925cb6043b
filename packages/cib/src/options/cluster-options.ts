/** The cluster options, also called cluster properties. `docs/reference/options.md` is generated from this table. */
import type { OptionTable } from './definition.ts';
import { boolean, choice, duration, durationBetween, durationOrNegative, integer, score, text } from './value-types.ts';

const hourMs = 3_600_000;
const noJoinPhases = 'nodes join as part of a membership change, whose timing is set in /etc/systole/systole.yaml';
const usePolicyInputs = 'set policy_inputs in /etc/systole/systole.yaml';

export const clusterOptions = {
  // Fencing
  'fencing-enabled': {
    type: boolean,
    default: 'true',
    formerNames: ['stonith-enabled'],
    help: 'Fence a lost node before its resources are recovered',
  },
  'fencing-action': {
    type: choice(['reboot', 'off'], { poweroff: 'off' }),
    default: 'reboot',
    formerNames: ['stonith-action'],
    allowsDateRules: true,
    help: 'What a fence device does to the node',
  },
  'fencing-timeout': {
    type: duration,
    default: '60s',
    formerNames: ['stonith-timeout'],
    allowsDateRules: true,
    help: 'Timeout of a fencing action',
  },
  'fencing-grace': {
    type: duration,
    // Outlasts a network outage of 3 s, and the time that the nodes then need to rejoin.
    default: '3250ms',
    help: 'How long to wait for a lost node that is still powered on, as in a network outage or a pause, before fencing it',
  },
  'unfenced-wait-max': {
    type: duration,
    defaultHelp: 'no limit',
    help: 'With fencing disabled, the longest that recovery waits for a lost node to stop its resources. A resource that takes longer to stop runs twice in a split brain',
  },
  'fencing-reaction': {
    type: choice(['stop', 'panic']),
    default: 'panic',
    formerNames: ['fence-reaction'],
    help: 'What a node does when it learns that it has been fenced: stop the daemon, or reset the machine',
  },
  'fencing-max-attempts': {
    type: score(1),
    default: '10',
    formerNames: ['stonith-max-attempts'],
    help: 'How often fencing of a node may fail before the cluster stops retrying immediately',
  },
  'fencing-watchdog-timeout': {
    type: durationOrNegative,
    default: '0',
    formerNames: ['stonith-watchdog-timeout'],
    help: 'Time after which a lost node is assumed to have been reset by its watchdog; 0 disables this, and -1 is twice the watchdog timeout',
  },
  'concurrent-fencing': { type: boolean, default: 'true', help: 'Fence several nodes in parallel' },
  'priority-fencing-delay': {
    type: duration,
    default: '0',
    allowsDateRules: true,
    help: 'In a split brain, delay fencing of the node whose resources have the highest total priority',
  },
  'startup-fencing': {
    type: boolean,
    default: 'true',
    help: 'Fence nodes that have not been seen since the cluster started',
  },
  'dc-deadtime': {
    type: duration,
    default: '20s',
    help: 'How long a starting cluster waits for nodes that may still be booting before it fences them',
  },
  'node-pending-timeout': {
    type: duration,
    default: '0',
    allowsDateRules: true,
    help: 'Fence a member that has not finished joining after this time',
    unsupported: 'a member is never pending, and one that stops responding is fenced as lost',
  },
  'fence-remote-without-quorum': {
    type: boolean,
    default: 'false',
    allowsDateRules: true,
    help: 'Allow a partition without quorum to fence remote nodes',
    unsupported: 'without quorum nothing is fenced, unless no-quorum-policy is ignore',
  },

  // Quorum and tickets
  'no-quorum-policy': {
    type: choice(['stop', 'freeze', 'ignore', 'demote', 'fence'], { suicide: 'fence' }),
    default: 'stop',
    help: 'What a partition without quorum does with its resources',
  },
  'ticket-lease': {
    // A shorter lease would not outlast the loss of a DC.
    type: durationBetween(10_000, hourMs),
    default: '60s',
    help: 'Lease time of a ticket; the holder renews it three times within this time',
  },
  'ticket-acquire-after': {
    type: durationBetween(0, 24 * hourMs),
    default: '60s',
    help: 'How long another site waits after a lease has expired; dependent resources must stop within this time',
  },
  'ticket-auto': { type: text, default: '', help: 'Tickets that this site acquires when no other site holds them' },

  // Resources
  'maintenance-mode': {
    type: boolean,
    default: 'false',
    allowsDateRules: true,
    help: 'Do not start, stop or monitor any resource',
  },
  'stop-all-resources': { type: boolean, default: 'false', allowsDateRules: true, help: 'Stop all resources' },
  'stop-removed-resources': {
    type: boolean,
    default: 'true',
    formerNames: ['stop-orphan-resources'],
    allowsDateRules: true,
    help: 'Stop resources that are deleted from the configuration',
  },
  'cancel-removed-actions': {
    type: boolean,
    default: 'true',
    formerNames: ['stop-orphan-actions'],
    allowsDateRules: true,
    help: 'Cancel recurring operations that are deleted from the configuration',
  },
  'start-failure-is-fatal': {
    type: boolean,
    default: 'true',
    help: 'Ban a resource from a node after one failed start, regardless of migration-threshold',
  },
  'enable-startup-probes': {
    type: boolean,
    default: 'true',
    allowsDateRules: true,
    help: 'Probe for running resources before starting any',
  },
  'shutdown-lock': {
    type: boolean,
    default: 'false',
    help: 'Keep the resources of a gracefully stopped node stopped until it returns, instead of moving them',
  },
  'shutdown-lock-limit': {
    type: duration,
    default: '0',
    help: 'Time after which a shutdown lock expires; 0 means never',
  },
  'shutdown-escalation': {
    type: duration,
    default: '20min',
    help: 'How long a node that is shutting down waits for its resources to stop before the daemon exits anyway',
  },

  // Placement
  'symmetric-cluster': {
    type: boolean,
    default: 'true',
    allowsDateRules: true,
    help: 'Resources may run on any node by default; if false, only where a location constraint allows it',
  },
  'placement-strategy': {
    type: choice(['default', 'utilization', 'minimal', 'balanced']),
    default: 'default',
    allowsDateRules: true,
    help: 'How utilization attributes affect placement',
  },
  'node-health-strategy': {
    type: choice(['none', 'migrate-on-red', 'only-green', 'progressive', 'custom']),
    default: 'none',
    allowsDateRules: true,
    help: 'How #health node attributes affect placement',
  },
  'node-health-base': {
    type: score(),
    default: '0',
    allowsDateRules: true,
    help: 'Base health score of every node under the progressive strategy',
  },
  'node-health-red': {
    type: score(),
    default: '-INFINITY',
    allowsDateRules: true,
    help: 'Score of a red health attribute under the progressive and custom strategies',
  },
  'node-health-yellow': {
    type: score(),
    default: '0',
    allowsDateRules: true,
    help: 'Score of a yellow health attribute under the progressive and custom strategies',
  },
  'node-health-green': {
    type: score(),
    default: '0',
    allowsDateRules: true,
    help: 'Score of a green health attribute under the progressive and custom strategies',
  },

  // Transitions
  'cluster-recheck-interval': {
    type: duration,
    default: '15min',
    help: 'How often the policy engine runs in an idle cluster; 0 disables this',
  },
  'transition-delay': {
    type: duration,
    default: '0',
    help: 'How long to wait after an event before planning, so that related events are handled together',
  },
  'cluster-delay': {
    type: duration,
    default: '60s',
    allowsDateRules: true,
    help: 'How long the DC waits for the result of an action beyond its timeout',
  },
  'batch-limit': {
    type: integer(0),
    default: '0',
    allowsDateRules: true,
    help: 'Maximum number of concurrent actions in the cluster; 0 means unlimited',
  },
  'node-action-limit': {
    type: integer(0),
    default: '0',
    allowsDateRules: true,
    help: 'Maximum number of concurrent actions on one node; 0 means unlimited',
  },
  'migration-limit': {
    type: integer(-1),
    default: '-1',
    allowsDateRules: true,
    help: 'Maximum number of concurrent live migrations on one node; -1 means unlimited',
  },

  // Features
  'enable-acl': { type: boolean, default: 'false', help: 'Enforce access control lists' },
  'systole-remote-nodes': { type: boolean, default: 'true', help: 'Connect to remote nodes' },
  'systole-guest-nodes': { type: boolean, default: 'false', help: 'Connect to guest nodes' },
  'systole-bundles': { type: boolean, default: 'true', help: 'Run bundles that contain a primitive' },
  'cluster-name': { type: text, help: 'The value of the node attribute #cluster-name in rules' },

  // Recorded by Pacemaker or its tools
  'have-watchdog': { type: boolean, isInternal: true, help: 'Whether watchdog fencing is available' },
  'cluster-infrastructure': { type: text, isInternal: true, help: 'The messaging layer that crm_mon reports' },
  'dc-version': { type: text, isInternal: true, help: 'The version that crm_mon reports' },
  'last-lrm-refresh': { type: text, isInternal: true, help: 'Time of the last cleanup under Pacemaker' },

  // Accepted for compatibility
  'cluster-ipc-limit': {
    type: integer(0),
    help: "Pacemaker's limit on queued IPC messages",
    unsupported: 'the limits of the API are fixed',
  },
  'election-timeout': {
    type: duration,
    help: "Timeout of Pacemaker's DC election",
    unsupported: 'the DC is chosen without an election',
  },
  'join-integration-timeout': { type: duration, help: "Timeout of Pacemaker's join phase", unsupported: noJoinPhases },
  'join-finalization-timeout': { type: duration, help: "Timeout of Pacemaker's join phase", unsupported: noJoinPhases },
  'load-threshold': {
    type: text,
    help: 'System load above which Pacemaker throttles actions',
    unsupported: 'actions are not throttled by load; use node-action-limit or batch-limit',
  },
  'pe-error-series-max': { type: integer(-1), help: 'Inputs with errors to keep', unsupported: usePolicyInputs },
  'pe-warn-series-max': { type: integer(-1), help: 'Inputs with warnings to keep', unsupported: usePolicyInputs },
  'pe-input-series-max': { type: integer(-1), help: 'Other inputs to keep', unsupported: usePolicyInputs },
  'remove-after-stop': {
    type: boolean,
    default: 'false',
    help: 'Delete the history of a resource after it stops',
    unsupported: 'the history is always kept; use "systole resource cleanup" to delete it',
  },
} as const satisfies OptionTable;

export type ClusterOptionName = keyof typeof clusterOptions;
