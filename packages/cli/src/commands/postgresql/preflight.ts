/** Has the members inspect their PostgreSQL servers, and reports the verdict. */
import { randomUUID } from 'node:crypto';
import type { PostgresqlSurveyRequest } from '@systole/api';
import { SystoleError } from '@systole/kernel';
import { version } from '@systole/kernel/version';
import { refused } from '@systole/procedures/run';
import type { PostgresqlAnswers, Verdict } from '@systole/procedures/task';
import type { Context } from '../../shell/context.ts';
import { survey } from '../../shell/survey.ts';
import { memberOf, type Pair } from './pair.ts';

type Question = PostgresqlSurveyRequest['question'];
type Details = Omit<PostgresqlSurveyRequest, 'id' | 'question'>;

type Reply<Asked extends Question> = { readonly node: string } & (
  | { readonly answer: PostgresqlAnswers[Asked]; readonly problem?: undefined }
  | { readonly answer?: undefined; readonly problem: string }
);

/** Returns one reply for each of the nodes. */
export async function askServers<Asked extends Question>(
  context: Context,
  question: Asked,
  details: Details,
): Promise<readonly Reply<Asked>[]> {
  const request = { name: details.resource, postgresql: { ...details, question, id: randomUUID() } };
  // The daemons limit the time of an inspection.
  for (;;) {
    const { nodes, missing } = await survey(context, request);
    const asked = nodes.filter(({ node }) => details.nodes.includes(node));
    if (asked.some(({ postgresql }) => postgresql === undefined)) continue;
    return details.nodes.map((node) => {
      const answer = asked.find((one) => one.node === node)?.postgresql as PostgresqlAnswers[Asked] | undefined;
      const problem = missing.find((one) => one.node === node)?.reason ?? 'it is offline';
      return answer === undefined ? { node, problem } : { node, answer };
    });
  }
}

/** Asks the pair's node `self`. @throws SystoleError `refused` if it does not answer. */
export async function askServer<Asked extends Question>(
  context: Context,
  question: Asked,
  pair: Pair,
  details: Pick<Details, 'networks' | 'tablespaces'> = {},
): Promise<PostgresqlAnswers[Asked]> {
  const { resource, parameters } = memberOf(pair);
  const [reply] = await askServers(context, question, { ...details, resource, parameters, nodes: [pair.self] });
  if (reply?.answer === undefined) throw refused(`cannot inspect PostgreSQL on ${pair.self}: ${reply?.problem}`);
  return reply.answer;
}

/** Every member must understand this shell's questions, and may have to continue its procedure. */
export async function needOneRelease(context: Context): Promise<void> {
  const { parts } = await context.client.gather('likeness');
  const releases = new Set(parts.map(({ likeness }) => likeness?.['systole']));
  if (releases.size > 1)
    throw refused(
      'the members run different releases of Systole; finish the upgrade first (see "systole cluster diff")',
    );
  const [running = version] = releases;
  if (running !== version)
    throw refused(`Systole ${version} is installed, but the daemons still run ${running}; finish the upgrade first`);
}

/** An older agent on another node would ignore a new parameter. */
export async function needSameRelease(context: Context, { self, nodes }: Pair): Promise<void> {
  const { parts } = await context.client.gather('likeness');
  const releaseOf = (name: string) => parts.find(({ node }) => node === name)?.likeness?.['systole'];
  const other = nodes.find((node) => releaseOf(node) !== releaseOf(self));
  if (other !== undefined)
    throw new SystoleError(
      'refused',
      `${other} must be online with the same release of Systole; see "systole cluster diff"`,
    );
}

/** Prints the warnings. @throws SystoleError `refused` with all problems. */
export function enforce(context: Context, node: string, { problems, risks, warnings }: Verdict): void {
  const { isForced } = context.options;
  const all = [...problems, ...(isForced ? [] : risks.map((text) => `${text}; to accept that, use --force`))];
  if (all.length > 0) {
    const list = all.map((text) => `\n  ${text}`).join('');
    throw new SystoleError('refused', `PostgreSQL on ${node} is not ready; nothing was changed:${list}`, {
      details: { problems: all },
    });
  }
  for (const text of [...risks, ...warnings]) context.remark(`warning: ${text}`);
}
