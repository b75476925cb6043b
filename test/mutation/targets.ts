/**
 * The code that `npm run mutate` changes: whatever deletes, overwrites, promotes, fences, takes an address, rolls back,
 * or masks a secret.
 */

export interface Target {
  readonly name: string;
  /** Glob patterns, relative to the repository. */
  readonly files: readonly string[];
  /** The quick tests that must notice a mistake in those files, cheapest first. */
  readonly tests: readonly string[];
}

export const targets: readonly Target[] = [
  {
    name: 'fencing',
    files: [
      'packages/stonith/src/fencing/{cancellation,choose-device,operation}.ts',
      'packages/stonith/src/devices/{device-effect,outlets,proxy-reports}.ts',
      'packages/stonith/src/contract/confirmations.ts',
    ],
    tests: [
      'packages/stonith/test/{cancellation,choose-device,confirmations,device-effect,operation,outlets}.test.ts',
      'packages/stonith/test/{device-trust,fencer,next-attempt,power-ons}.test.ts',
      'packages/admission/test/fence-outlets.test.ts',
    ],
  },
  {
    name: 'fencing-self',
    files: [
      'packages/stonith/src/disk/{fence-by-disk,mailbox-action,reset-confirmation,watcher}.ts',
      'packages/node/src/quorum/watchdog-feeder.ts',
    ],
    tests: ['packages/node/test/quorum/watchdog-feeder.test.ts', 'packages/stonith/test/disk/!(procedures).test.ts'],
  },
  {
    name: 'leases',
    files: [
      'packages/cib/src/{configuration/fast-failover,model/leases}.ts',
      'packages/crm/src/{dc/lease-expiry,status/leases}.ts',
      'packages/node/src/{leases/lease-rules,routing/lease-router}.ts',
      'packages/daemon/src/host/leases/*.ts',
      'packages/ra/drivers/lease-guard',
    ],
    tests: [
      'packages/cib/test/fast-failover.test.ts',
      'packages/crm/test/leases.test.ts',
      'packages/node/test/routing/lease-router.test.ts',
      'packages/daemon/test/host/lease-guards.test.ts',
    ],
  },
  {
    name: 'secrets',
    files: [
      'packages/cib/src/acl/{redaction,secrets}.ts',
      'packages/linux/src/processes/secrets.ts',
      'packages/daemon/src/host/resources/environment-secrets.ts',
    ],
    tests: [
      'packages/cib/test/secrets.test.ts',
      'packages/linux/test/processes/secrets.test.ts',
      'packages/language/test/redaction.test.ts',
      'packages/diagnostics/test/secrets-and-quoting.test.ts',
      'packages/daemon/test/host/resources/environment-secrets.test.ts',
    ],
  },
  {
    name: 'rollback',
    files: ['packages/procedures/src/driven/advance.ts', 'packages/services/src/steps/{pin,steps}.ts'],
    tests: ['packages/services/test/steps/{advance,kinds,lost-node,service-steps}.test.ts'],
  },
  {
    name: 'procedure-takeover',
    files: ['packages/procedures/src/driven/driver.ts'],
    tests: [
      'packages/{procedures,services}/test/**/lost-node.test.ts',
      'packages/services/test/steps/{advance,kinds}.test.ts',
    ],
  },
  {
    name: 'service-marks',
    files: ['packages/cib/src/configuration/service-{marks,members}.ts', 'packages/services/src/definition/marks.ts'],
    tests: ['packages/services/test/definition/marks.test.ts'],
  },
  {
    name: 'rolling-verdicts',
    files: ['packages/pe/src/rolling/{instance-tests,watches}.ts', 'packages/pe/src/observe/verdicts.ts'],
    tests: ['packages/pe/test/rolling-restart.test.ts'],
  },
  {
    name: 'undo',
    files: ['packages/diagnostics/src/history/undo-candidates.ts', 'packages/language/src/draft/agent-state.ts'],
    tests: [
      'packages/diagnostics/test/history/undo-candidates.test.ts',
      'packages/language/test/agent-state.test.ts',
      'packages/admission/test/volumes.test.ts',
      'test/transcripts/undo.test.ts',
    ],
  },
  {
    name: 'recovery-class',
    files: ['packages/cib/src/configuration/recovery-{class,ties}.ts'],
    tests: ['packages/{cib,pe}/test/recovery-class.test.ts', 'packages/admission/test/lint/recovery.test.ts'],
  },
  {
    name: 'admission',
    files: ['packages/admission/src/{abandoned-nodes,admit-change,removed-members,tickets,volumes}.ts'],
    tests: ['packages/admission/test/!(own-agents).test.ts'],
  },
  {
    name: 'restore',
    files: ['packages/cli/src/commands/backup/{archive,restore,restored-settings,test-cluster}.ts'],
    tests: ['packages/cli/test/commands/{backup,restore}.test.ts', 'test/transcripts/restore.test.ts'],
  },
  {
    name: 'address',
    files: ['packages/node/src/addresses/{address-guard,other-hosts,priority}.ts'],
    tests: ['packages/node/test/addresses/*.test.ts'],
  },
  {
    name: 'agent-vip',
    files: ['packages/ra/agents/vip/{vip,additional.sh}'],
    tests: ['packages/ra/test/vip/*.test.ts'],
  },
  {
    name: 'agent-volume',
    files: ['packages/ra/agents/volume/{decisions,disk,handlers,promotion,proof,record,steps}.sh'],
    tests: ['packages/ra/test/volume-decisions.test.ts', 'packages/ra/test/volume/*.test.ts'],
  },
  {
    name: 'agent-pgsql',
    files: ['packages/ra/agents/pgsql/{decisions,directories,eligibility,keep,positions,primary,rebuild}.sh'],
    tests: ['packages/ra/test/pgsql/*.test.ts'],
  },
  {
    name: 'agent-redis',
    files: ['packages/ra/agents/redis/{keep,replication}.sh'],
    tests: ['packages/ra/test/redis-*.test.ts'],
  },
];
