/** `stonith prove`: moves a node's services away, has it fenced, and waits until it returns. */
import { clusterOption } from '@systole/cib';
import { sh, SystoleError } from '@systole/kernel';
import { noNode } from '@systole/language/edits/operation';
import { call, type Observation, type Steps } from './host.ts';
import { refused, type Run } from './run.ts';
import {
  abruptLossProblem,
  awaitDeparture,
  awaitReturn,
  moveServices,
  survey,
  waitForTurn,
  watching,
} from './take-out.ts';

const refusal = (node: string, reason: string): SystoleError =>
  refused(`cannot test the fencing of ${node}: ${reason}`);

/** @throws SystoleError if the test is impossible. */
export function* planProof(run: Run, node: string): Steps {
  const { cib, status } = yield* run.observe();
  const row = status.nodes.find(({ name }) => name === node);
  const names = status.nodes.map(({ name }) => name);
  if (row === undefined) throw noNode(node, names);
  if (row.kind !== 'member')
    throw refusal(node, sh`it is not a cluster member; use: systole cluster crash_test fence-node ${node}`);
  if (!clusterOption(cib.configuration, 'fencing-enabled')) throw refusal(node, 'fencing is disabled');
  if (!status.quorate) throw refusal(node, 'the cluster has no quorum');
  if (cib.status.procedure === undefined && row.state !== 'online') throw refusal(node, `${node} is not online`);
}

export function* prove(run: Run, node: string): Steps {
  yield* waitForTurn(run, { kind: 'prove', node, command: sh`stonith prove ${node}` });
  yield* run.thenRelease(steps(run, node));
}

function* steps(run: Run, node: string): Steps {
  yield* moveServices(run, node, { ...watching(yield* check(run, node)), ...run.procedure?.data });
  yield* check(run, node);
  yield* run.leave(`fencing ${node} and waiting for it to rejoin`);
  yield* call('act');
  yield* awaitDeparture(run, node);
  if (!(yield* awaitReturn(run, node)))
    throw new SystoleError('timedOut', `${node} has not rejoined; see the result later with: systole resilience`);
}

/** A test can wait for a better moment, so it accepts no obstacle. */
function* check(run: Run, node: string): Steps<Observation> {
  const { seen, obstacles } = yield* survey(run, node);
  const problem = obstacles[0]?.text ?? abruptLossProblem(seen, node);
  if (problem !== undefined) throw refusal(node, problem);
  return seen;
}
