/** `systole quorum`: votes and who is missing; how to go on without absent nodes. */
import type { StatusReport } from '@systole/api';
import { table } from '../../render/table.ts';
import type { Context } from '../../shell/context.ts';

export async function status(context: Context): Promise<void> {
  const [report, facts] = await Promise.all([context.client.status(), context.client.quorum()]);
  const rows = Object.entries(facts)
    .filter(([name, value]) => !['names', 'memory', 'reason', 'since'].includes(name) && typeof value !== 'object')
    .map(([name, value]) => [name, String(value)]);
  const missing = report.nodes.filter((node) => node.state !== 'online').map((node) => node.name);
  const { device } = report.quorum;
  const lines = [
    `${report.quorate ? 'quorum is held' : 'NO QUORUM'}: ${report.quorum.reason}`,
    table(rows, '  '),
    device === undefined ? '' : deviceInWords(device),
    missing.length === 0 ? 'all nodes are here' : `missing: ${missing.join(', ')}`,
  ];
  context.answer(facts, lines.filter((line) => line !== '').join('\n'));
}

function deviceInWords({ kind, hasVoted }: NonNullable<StatusReport['quorum']['device']>): string {
  if (kind === 'arbiter') return hasVoted ? 'the arbiter votes for this partition' : 'the arbiter gives no vote';
  const name = kind === 'disk' ? 'the witness disk' : 'the witness behind HTTP';
  return hasVoted ? `${name} votes for this partition` : `${name} has not voted: it is asked where its vote is needed`;
}

export async function proceed(context: Context): Promise<void> {
  await context.client.quorumProceed();
  context.answer(
    { done: true },
    'the cluster no longer waits for all nodes: those that do not come within dc-deadtime (20 s) are taken for lost, and fenced',
  );
}

export async function force(context: Context): Promise<void> {
  const { nodes, quorum, cibVersion } = await context.client.status();
  const absent = nodes.filter((node) => node.state !== 'online').map((node) => node.name);
  const stake =
    quorum.loss ??
    `The newest configuration here is ${cibVersion}; what was changed without these nodes since is lost.`;
  const question = `${quorum.reason === quorum.loss ? '' : `${quorum.reason}. `}${stake}\n${absent.length === 0 ? 'No known node' : absent.join(', ')} is absent. If one of them still runs services, they will run twice. Are they off, and will they stay off?`;
  if (!(await context.confirm(question))) return;
  await context.client.quorumForce();
  context.answer({ absent }, 'this partition acts now, without the absent nodes');
}
