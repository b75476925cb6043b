/** `cluster crash_test`: makes a node fail with its services running, and verifies that they fail over. */
import { formatSpan } from '@systole/diagnostics/text/time';
import { servicesOf } from '@systole/pe/services';
import { call, type Steps } from './host.ts';
import { firstOf } from './obstacles.ts';
import { refused, type Run } from './run.ts';
import { failedTakeovers } from './services.ts';
import {
  abruptLossProblem,
  awaitDeparture,
  awaitReturn,
  stateIn,
  survey,
  verify,
  waitForTurn,
  watching,
} from './take-out.ts';

/** Returns why the test has failed, which is nothing if it has passed. */
export function* crashTest(run: Run, node: string, command: string): Steps<readonly string[]> {
  yield* waitForTurn(run, { kind: 'crash-test', node, command });
  return yield* run.thenRelease(steps(run, node));
}

function* steps(run: Run, node: string): Steps<readonly string[]> {
  const { seen, obstacles, stranded } = yield* survey(run, node);
  if (!seen.isIdle) throw refused('the cluster is busy; try again when it is idle (systole status wait)');
  const isVoter = seen.settings.members.some(({ name }) => name === node);
  const quorum = isVoter ? (firstOf(obstacles, 'quorum', 'witness') ?? abruptLossProblem(seen, node)) : undefined;
  const risk = quorum ?? firstOf(obstacles, 'offline', 'placement', 'unmanaged');
  if (risk !== undefined && !run.options.isForced) throw refused(`${risk}. To run the test anyway, use --force`);
  if (risk !== undefined) yield* call('remark', `warning: ${risk}`, quorum === undefined ? undefined : node);
  // A remote node's connection has the node's name, and cannot fail over.
  yield* run.leave(`testing the failure of ${node}`, quorum !== undefined, watching(seen, [node]));
  const { procedure } = run;
  yield* call('act');
  if (node === seen.status.node) yield* awaitReturn(run, node);
  else yield* awaitDeparture(run, node);

  const lost = yield* verify(run, run.timeoutMs, procedure);
  const after = yield* run.observe();
  // The node may have booted so quickly that it runs these services again.
  const returned = [...stranded, ...(procedure ? failedTakeovers(procedure, stateIn(after)) : [])].filter(
    (name) => servicesOf(after.status).get(name)?.servers.join() === node,
  );
  const failed = [...new Set([...lost, ...returned])];
  if (failed.length === 0) yield* call('remark', `${formatSpan(after.now - seen.now)}: resources have failed over`);
  return [
    ...(failed.length === 0 ? [] : [`${failed.join(', ')} did not fail over; for the cause, run: systole status`]),
    ...((yield* awaitReturn(run, node)) ? [] : [`${node} has not rejoined`]),
  ];
}
