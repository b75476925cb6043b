/** `systole key`: generates a key, and rotates the cluster key without downtime. */
import type { KeyReport } from '@systole/api';
import { SystoleError } from '@systole/kernel';
import { table } from '../render/table.ts';
import type { Context } from '../shell/context.ts';
import { until } from '../shell/until.ts';
import { rotateKeyOptions } from '../options/cluster.ts';
import { readCommandOptions } from '../shell/command-options.ts';
import { newKey, writeKey } from './cluster/key-file.ts';

/** Interval between polls of the rotation's progress. */
const POLL_INTERVAL_MS = 100;
/** How long to wait before reporting what blocks the rotation. With all members online it takes well under a second. */
const TIMEOUT_MS = 10_000;

export function generateKey(context: Context, args: readonly string[], where = 'every node'): void {
  const [file = ''] = args;
  writeKey(file, newKey());
  context.answer({ file }, `wrote ${file}; copy it to ${where} with mode 0600`);
}

export async function rotateKey(context: Context, args: readonly string[]): Promise<void> {
  const { without: lists = [] } = readCommandOptions(args, rotateKeyOptions).values;
  const without = lists.flatMap((names) => names.split(',')).filter((name) => name !== '');
  const { to } = await context.client.rotateKey({ without });
  context.remark(`rotating to key ${to}: all members accept it, switch to it, and then discard the old key`);
  const wait = { what: 'the key rotation', timeoutMs: TIMEOUT_MS, pollMs: POLL_INTERVAL_MS };
  await until(wait, async () => (await context.client.getKeys()).rotation?.to !== to);
  const report = await context.client.getKeys();
  if (report.rotation?.to === to) {
    context.answer(
      report,
      () => `key rotation is still in progress: ${report.waiting ?? ''}\nIt will continue in the background.`,
    );
    return;
  }
  if (report.primary !== to) {
    throw new SystoleError('failed', 'key rotation was aborted because the membership changed; try again');
  }
  const left =
    without.length === 0 ? '' : `\nCopy the key file to ${without.join(', ')} before starting systoled there.`;
  context.answer(report, () => `all members now use key ${to}${left}`);
}

export async function keyStatus(context: Context): Promise<void> {
  const report = await context.client.getKeys();
  context.answer(report, () => renderKeys(report));
}

const stageWords = {
  before: 'has not received the new key',
  added: 'accepts the new key',
  primary: 'uses the new key, accepts the old one',
  done: 'has only the new key',
} as const;

export function renderKeys({ keys, primary, rotation, members, waiting }: KeyReport): string {
  const rows = keys.map(({ id, print }) => [
    `key ${id}`,
    print,
    id === primary ? 'active' : rotation === undefined ? 'accepted' : id === rotation.to ? 'new' : 'old, accepted',
  ]);
  if (rotation === undefined) return table(rows);
  const left = rotation.without.length === 0 ? [] : [`excluded: ${rotation.without.join(', ')}`];
  const stages = members.map(({ node, stage }) => [node, stageWords[stage]]);
  return [table(rows), `rotating to key ${rotation.to}: ${waiting ?? ''}`, ...left, table(stages, '  ')]
    .filter((line) => line !== '')
    .join('\n');
}
