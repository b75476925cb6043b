/** Adds the output of the failing standby checks to a resilience analysis, for a caller who may read logs. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Gathered, Resilience, StandbyProblem } from '@systole/api';
import { logLinesDefault } from '@systole/api';
import { quotingOutput } from '@systole/status/standby/check-output';
import { unpackAnswers } from '../../host/answers/unpack-answers.ts';
import type { Backend } from './backend.ts';

/** Each costs a query of all members. */
const resourcesMax = 3;

type Cluster = Pick<Backend, 'request'>;

async function quotedTexts({ request }: Cluster, resource: string, problems: readonly StandbyProblem[]) {
  const question = { what: 'logs', resource, lines: logLinesDefault, isOnlyChecks: true } as const;
  const answer = await unpackAnswers(await request({ type: 'gather', question }));
  const parts = answer.ok ? (answer.value as Gathered).parts : [];
  return problems.flatMap(({ node, text }) => {
    const log = parts.find((one) => one.node === node)?.logs?.find(({ check }) => check === 'standby');
    return log === undefined ? [] : { text, quoted: quotingOutput(text, log.lines) };
  });
}

/** A member that does not respond within `waitMs` must not delay the status, whose texts then name the command for the logs. */
export async function withCheckOutput(cluster: Cluster, resilience: Resilience, waitMs: number): Promise<Resilience> {
  const failing = (resilience.standbyProblems ?? []).filter(({ kind }) => kind === 'command' || kind === 'restart');
  if (failing.length === 0) return resilience;
  const byResource = [...Map.groupBy(failing, ({ resource, primitives: [first = resource] }) => first)];
  const asked = byResource.slice(0, resourcesMax).map(([resource, own]) => quotedTexts(cluster, resource, own));
  const texts = (await Promise.race([Promise.all(asked), sleep(waitMs, [], { ref: false })])).flat();
  // The summary and the weak points repeat the text of a problem. A procedure may store a text of the losses.
  const { losses, ...shown } = resilience;
  const quoting = (_key: string, value: unknown): unknown =>
    typeof value === 'string'
      ? texts.reduce((whole, { text, quoted }) => whole.replaceAll(text, () => quoted), value)
      : value;
  return { ...(JSON.parse(JSON.stringify(shown), quoting) as Resilience), losses };
}
