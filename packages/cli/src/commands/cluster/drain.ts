/**
 * `--drain`: takes an online node out of the cluster from another node. The resources move while the node is still a
 * member, so the outage is that of a planned move. Every step can be repeated.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { SystoleError } from '@systole/kernel';
import { setNodeAttribute } from '@systole/language/edits/edits';
import { changeConfiguration } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { waitUntilIdle } from '../../shell/wait.ts';
import { emptied } from '../../shell/wanted-state.ts';
import { clusterSettings, lacksTieRule, untilVotesSettle } from './cluster-settings.ts';

/** As long as systemd waits for the daemon to move its resources. `--wait=SECONDS` overrides it. */
const defaultTimeoutMs = 600_000;
const pollMs = 200;

/**
 * @param then What the command does afterwards, as the rest of a sentence that starts with "would".
 * @returns false if the user declined, or for a dry run, whose result has then been printed.
 */
export async function drain(context: Context, node: string, then: string): Promise<boolean> {
  const { client, options } = context;
  const timeoutMs = options.waitMs ?? defaultTimeoutMs;
  const needsVote = await checkDrain(context, node, timeoutMs);
  const withoutVote = { type: 'setQuorum', settings: { votes: { [node]: 0 } } } as const;
  if (needsVote) await client.changeNetwork(withoutVote, true);

  const report = await client.status();
  const running = emptied([node])
    .concerns(report)
    .map(({ id }) => id);
  const plan = [
    running.length === 0 ? `put ${node} in standby` : `move ${running.join(', ')} off ${node}`,
    ...(needsVote ? ['take away its vote'] : []),
    `stop its daemon, and ${then}`,
  ].join(', ');
  if (options.isDryRun) {
    context.answer({ node, resources: running, isDryRun: true }, `would ${plan}`);
    return false;
  }
  if (context.terminal.isInteractive && !(await context.confirm(`This will ${plan}. Continue?`))) return false;

  const { waitMs: _, ...immediate } = options;
  const confirmed = context.withOptions({ ...immediate, isForced: true });
  if (!report.nodes.some(({ name, standby }) => name === node && standby === true))
    await changeConfiguration(confirmed, `node standby ${node}`, (draft) =>
      setNodeAttribute(draft, [node], 'standby', 'on'),
    );
  await waitUntilIdle(context, timeoutMs, emptied([node]));
  if (needsVote) {
    await client.changeNetwork(withoutVote);
    await untilVotesSettle(context);
  }
  // A node that shuts down sets this attribute itself. The DC then tells it to leave.
  await client.setAttributes({ node, values: { shutdown: String(Math.floor(Date.now() / 1000)) } });
  await untilLeft(context, node, timeoutMs);
  return true;
}

/**
 * @returns whether the other nodes keep quorum only if the node's vote is taken away first.
 * @throws SystoleError if the node cannot be drained without an outage.
 */
async function checkDrain(context: Context, node: string, timeoutMs: number): Promise<boolean> {
  const { client } = context;
  const report = await client.status();
  if (report.node === node) throw new SystoleError('refused', `this is ${node}; run the command on another node`);
  if (!report.quorate) throw new SystoleError('noQuorum', `draining ${node} requires quorum`);
  await waitUntilIdle(context, timeoutMs);
  const [settings, { losses, summary }] = await Promise.all([
    clusterSettings(context),
    client.resilience({ wait: true }),
  ]);
  const loss = losses.find(({ kind, name }) => kind === 'node' && name === node);
  if (loss === undefined)
    throw new SystoleError('refused', `cannot tell whether the cluster can run without ${node}: ${summary}`);
  const stranded = loss.problems.find(({ kind }) => kind === 'placement');
  if (stranded !== undefined && !context.options.isForced)
    throw new SystoleError(
      'refused',
      `without ${node}, ${stranded.text}; ${stranded.fix}. To drain it anyway, use --force`,
    );
  const needsVote = loss.problems.some(({ kind }) => kind === 'quorum') || lacksTieRule(settings, settings.members);
  const offline = settings.members.filter(({ isOnline }) => !isOnline).map(({ name }) => name);
  if (needsVote && offline.length > 0)
    throw new SystoleError(
      'refused',
      `without ${node}, the cluster would lose quorum; start or remove ${offline.join(', ')} first`,
    );
  return needsVote;
}

async function untilLeft(context: Context, node: string, timeoutMs: number): Promise<void> {
  for (const end = performance.now() + timeoutMs; ; await sleep(pollMs)) {
    const [{ nodes }, { members }] = await Promise.all([context.client.status(), clusterSettings(context)]);
    const row = nodes.find(({ name }) => name === node);
    const isMember = members.some(({ name, isOnline }) => name === node && isOnline);
    if (row?.state === 'offline' && row.unclean !== true && !isMember) return;
    if (performance.now() > end)
      throw new SystoleError(
        'timedOut',
        `timed out waiting for ${node} to shut down; check systole status, then repeat the command`,
      );
  }
}
