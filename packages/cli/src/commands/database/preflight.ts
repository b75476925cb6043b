/** Has the members inspect their servers, and reports the verdict. */
import { randomUUID } from 'node:crypto';
import { SystoleError } from '@systole/kernel';
import type { DatabaseAnswer, DatabaseServer, ServerHandover, Verdict } from '@systole/procedures/database-task';
import { databaseKinds } from '@systole/services/databases/kinds';
import { checkStandby, type Installed, type Surveyed } from '@systole/services/databases/plan';
import type { Context } from '../../shell/context.ts';
import { survey } from '../../shell/survey.ts';

/** Returns one reply for each of the nodes. */
export async function askServers(
  context: Context,
  { kind, resource, parameters }: DatabaseServer,
  nodes: readonly string[],
  question: { readonly isRehearsal?: true } = {},
): Promise<readonly (Surveyed & DatabaseAnswer)[]> {
  const request = { name: resource, database: { id: randomUUID(), nodes, kind, resource, parameters, ...question } };
  // The daemons limit the time of an inspection.
  for (;;) {
    const replies = await survey(context, request);
    const asked = replies.nodes.filter(({ node }) => nodes.includes(node));
    if (asked.some(({ database }) => database === undefined)) continue;
    return nodes.map((node) => {
      const answer: DatabaseAnswer | undefined = asked.find((one) => one.node === node)?.database;
      const problem = replies.missing.find((one) => one.node === node)?.reason ?? 'it is offline';
      return answer === undefined ? { node, problem } : { node, ...answer };
    });
  }
}

export interface Judged {
  readonly on: Installed;
  readonly verdict: Verdict;
}

/** Prints the warnings. @throws SystoleError `refused` with the problems of all nodes. */
export function enforce(context: Context, { kind }: DatabaseServer, judged: readonly Judged[]): void {
  const { isForced } = context.options;
  const problems = judged.flatMap(({ on, verdict }) =>
    [
      ...on.server.problems,
      ...verdict.problems,
      ...(isForced ? [] : verdict.risks.map((text) => `${text}; to accept that, use --force`)),
    ].map((text) => `${on.node}: ${text}`),
  );
  if (problems.length > 0) {
    const list = problems.map((text) => `\n  ${text}`).join('');
    throw new SystoleError('refused', `${databaseKinds[kind].title} is not ready; nothing was changed:${list}`, {
      details: { problems },
    });
  }
  for (const { on, verdict } of judged)
    for (const text of [...verdict.risks, ...verdict.warnings]) context.remark(`warning: ${on.node}: ${text}`);
}

/** The temporary server lacks the real one's data, so `--force` accepts a failure. @throws SystoleError `refused` */
export async function rehearseOn(context: Context, database: DatabaseServer, primary: Installed): Promise<void> {
  if (!databaseKinds[database.kind].isRehearsed) return;
  const [answer] = await askServers(context, database, [primary.node], { isRehearsal: true });
  const cause = answer?.rehearsalFailure ?? answer?.problem;
  if (cause === undefined) return;
  const risks = [`a rehearsal on a temporary server with the same option files has failed: ${cause}`];
  enforce(context, database, [{ on: primary, verdict: { problems: [], risks, warnings: [] } }]);
}

/** Only the nodes of one database have the same credentials. */
export const judgeStandby = (on: Installed, primary: Installed, isMember = false): Judged => {
  const { fingerprint, before } = on.server;
  const isOwn = fingerprint === undefined ? isMember && !before.isRunning : fingerprint === primary.server.fingerprint;
  return { on, verdict: checkStandby(on, primary, isOwn) };
};

/** @param source The primary, if the node becomes a standby. */
export const handoverOf = (
  { kind, resource, parameters }: DatabaseServer,
  { node, server }: Installed,
  source?: string,
): { readonly node: string; readonly input: ServerHandover } => ({
  node,
  input: {
    kind,
    resource,
    parameters,
    before: server.before,
    ...(source !== undefined && { source }),
    mustBeEmpty: source !== undefined && server.contents.length === 0,
  },
});
