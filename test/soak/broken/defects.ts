/** One deliberately broken build per oracle, with the faults that expose it. `test/tidy` checks that each still applies. */
import type { Defect } from '../../simulation/broken/copy.ts';
import type { OracleName } from '../report.ts';

export interface SoakDefect extends Defect {
  /** Options of `npm run soak`. */
  readonly options: readonly string[];
}

export const defects: Readonly<Record<OracleName, SoakDefect>> = {
  'acknowledged-writes': {
    name: 'a Redis standby is emptied when it is promoted',
    file: 'ra/agents/redis/driver.ts',
    find: "yield* order('REPLICAOF', 'NO', 'ONE');",
    replace: "yield* order('REPLICAOF', 'NO', 'ONE'); yield* order('FLUSHALL');",
    options: ['--database', 'redis', '--only', 'standby'],
  },
  'single-copy': {
    name: 'the fence agent reports success without acting',
    file: 'stonith/agents/fence_netns',
    find: '\tmonitor) answer=',
    replace: '\toff | reboot) answer=ok ;;\n\tmonitor) answer=',
    options: ['--only', 'pause', '--rounds', 'mixed'],
  },
  'durable-changes': {
    name: 'a change is acknowledged without quorum, and dropped',
    file: 'crm/src/member/client-requests.ts',
    find: 'this.#answer(requestId, { ok: false, code, message,',
    replace: "this.#answer(requestId, code === 'noQuorum' ? { ok: true, value: {} } : { ok: false, code, message,",
    options: ['--only', 'partition'],
  },
  'needless-fencing': {
    name: 'fencing-grace has no effect',
    file: 'crm/src/member/fencing-grace.ts',
    find: 'fencingGraceMs(cib.configuration)',
    replace: '0',
    options: ['--only', 'pause', '--rounds', 'degraded'],
  },
  'needless-stop': {
    name: 'all nodes stop their services while one is down',
    file: 'pe/src/observe/nodes.ts',
    find: "isStandby: isPending || isTrue(attributes.get('standby')),",
    replace: "isStandby: isPending || cib.status.nodes.some(({ inCluster }) => inCluster === 'false'),",
    options: ['--only', 'shutdown', '--rounds', 'degraded'],
  },
  'timely-recovery': {
    name: 'every action waits for every operation in flight',
    file: 'crm/src/dc/hold-back.ts',
    find: 'block(action, conflictOf(action));',
    replace: 'block(action, inFlight[0]);',
    options: ['--only', 'long-operation,service-crash', '--rounds', 'degraded'],
  },
  convergence: {
    name: 'failures are ignored by default',
    file: 'pe/src/observe/failure-policy.ts',
    find: "if (name !== 'stop') return 'restart';",
    replace: "if (name !== 'stop') return 'ignore';",
    options: ['--only', 'application-crash', '--timeout', '20'],
  },
  'daemon-health': {
    name: 'the daemon throws when a member leaves gracefully',
    file: 'crm/src/status/alert-events.ts',
    find: "{ state: 'left' }",
    replace: "JSON.parse('')",
    options: ['--only', 'daemon-restart'],
  },
};
