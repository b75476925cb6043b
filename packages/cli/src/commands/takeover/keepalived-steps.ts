/** What a takeover from keepalived and its rollback have in common. */
import type { KeepalivedAct, KeepalivedFacts } from '@systole/api';
import { type Configuration, diff } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { instancesOf, type KeepalivedNodes } from '@systole/takeover/keepalived';
import { commit, liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { exitStatus } from '../../shell/failure.ts';
import { withoutWaiting } from '../../shell/operations.ts';
import { waitUntilIdle } from '../../shell/wait.ts';

export const IDLE_MS = 120_000;

/** Runs a step on some nodes, and returns the state of all. @throws SystoleError if a node fails or does not respond. */
export async function perform(
  { client }: Context,
  step: KeepalivedAct['step'],
  targets: readonly string[] = [],
  resources: readonly string[] | ((node: string) => readonly string[]) = [],
): Promise<KeepalivedNodes> {
  const names = (await client.status()).nodes.filter(({ kind }) => kind === 'member').map(({ name }) => name);
  const { parts } = await client.takeOver({
    orders: names.map((node) => ({
      node,
      act: {
        type: 'keepalived',
        step: targets.includes(node) ? step : 'inspect',
        resources: typeof resources === 'function' ? resources(node) : resources,
      },
    })),
  });
  return new Map(
    names.map((node) => {
      const facts = parts.find((part) => part.node === node)?.takeover;
      if (facts?.problem !== undefined) throw new SystoleError('failed', `${node}: ${facts.problem}`);
      if (facts?.keepalived === undefined)
        throw new SystoleError(
          'refused',
          `${node} did not respond; all nodes must be online and run this version of Systole. Then repeat the command`,
        );
      return [node, facts.keepalived];
    }),
  );
}

/** Steps are idempotent. A busy node may miss a query, or take longer than one to start keepalived. */
const ATTEMPTS = 3;

/** Like `perform`, but repeats a step that fails. */
export async function performPatiently(...args: Parameters<typeof perform>): Promise<KeepalivedNodes> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await perform(...args);
    } catch (error) {
      if (attempt === ATTEMPTS) throw error;
    }
  }
}

export const namesWhere = (nodes: KeepalivedNodes, test: (facts: KeepalivedFacts) => boolean): readonly string[] =>
  [...nodes].filter(([, facts]) => test(facts)).map(([name]) => name);

export const isMaster = (facts: KeepalivedFacts): boolean => instancesOf(facts).some(({ state }) => state === 'MASTER');

/** Commits a change to the configuration, if there is one, and waits until the cluster has acted on it. */
export async function reconfigure(
  context: Context,
  command: string,
  edit: (configuration: Configuration) => Configuration,
): Promise<void> {
  const live = await liveCib(context);
  const after = { ...live, configuration: edit(live.configuration) };
  // --wait applies only to keepalived's election.
  if (diff(live, after).edits.length > 0) await commit(withoutWaiting(context), command, live, after);
  await waitUntilIdle(context, IDLE_MS);
}

export function listSteps(
  context: Context,
  steps: readonly (readonly [nodes: readonly string[], text: string])[],
): number {
  const acts = steps.flatMap(([nodes, command]) => nodes.map((node) => ({ node, command })));
  context.answer({ acts }, acts.map(({ node, command }) => `${node}: ${command}`).join('\n'));
  return exitStatus.done;
}

/** Sets or deletes the node attribute `adopt-ID` of each primitive. */
export async function markAdopted(
  { client }: Context,
  nodes: readonly string[],
  ids: readonly string[],
  value: 'STOP' | null,
): Promise<void> {
  const values = Object.fromEntries(ids.map((id) => [`adopt-${id}`, value]));
  for (const node of nodes) await client.setAttributes({ node, values });
}
