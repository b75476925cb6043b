/**
 * `systole takeover check`: reports what a Pacemaker cluster would lose and what would change in a migration.
 * Read-only.
 */
import type { Cib, Imported } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { readCibXml } from '../../shell/cib-xml.ts';
import { readFileOrInput } from '../../shell/compressed-file.ts';
import type { Context } from '../../shell/context.ts';
import { exitStatus } from '../../shell/failure.ts';
import { clusterTimeZone } from '../../host/time-zone.ts';
import { checkCib } from '@systole/takeover/check-cib';
import { runtimeDifferences } from '@systole/takeover/runtime-differences';
import { type Answers, compareEngines, restless } from '@systole/takeover/compare-engines';
import { findingJson, type TakeoverFinding, type TakeoverLevel } from '@systole/takeover/finding';
import { planOf, questionsFor } from '@systole/takeover/questions';
import { PacemakersEngine } from './crm-simulate.ts';
import { checkMachine, hasQuorumDevice, pacemakersCib } from './machine.ts';

const headings: Readonly<Record<TakeoverLevel, string>> = {
  lost: 'Blockers (resolve these before the switch):',
  different: 'Differences after the switch:',
  known: 'Notes:',
};

export async function check(context: Context, [file]: readonly string[]): Promise<number> {
  const findings =
    file === undefined
      ? await findingsHere(context)
      : await findingsOf(context, readFileOrInput(context.terminal, file), file);
  const isLost = findings.some(({ level }) => level === 'lost');
  context.answer({ findings: findings.map(findingJson) }, () => render(findings));
  return isLost ? exitStatus.failed : exitStatus.done;
}

/** Checks the local Pacemaker cluster and this machine. */
export async function findingsHere(context: Context): Promise<readonly TakeoverFinding[]> {
  const { xml, isLive } = pacemakersOwn();
  const findings = await findingsOf(context, xml);
  return [...(isLive ? [] : [stopped]), ...findings, ...checkMachine(readCibXml(xml, ownName).cib)];
}

const ownName = 'the local Pacemaker CIB';

/** Checks a CIB in Pacemaker XML. */
export async function findingsOf(context: Context, xml: string, name = ownName): Promise<readonly TakeoverFinding[]> {
  const { cib, notes } = readCibXml(xml, name);
  return [
    ...notes.map(noteFinding),
    ...checkCib(cib, Date.now(), name === ownName && hasQuorumDevice()),
    ...runtimeDifferences(cib.configuration),
    ...(await engineFindings(context, xml, cib)),
  ];
}

const stopped: TakeoverFinding = {
  level: 'lost',
  text: 'Pacemaker is not running on this node, and its saved CIB has no promotion scores, fail counts or tickets',
  advice: 'start Pacemaker, or run the check on a node where it is running',
};

/** Reads the local Pacemaker CIB. @throws SystoleError `notFound` if there is none. */
export function pacemakersOwn(): { readonly xml: string; readonly isLive: boolean } {
  const found = pacemakersCib();
  if (found !== undefined) return found;
  throw new SystoleError(
    'notFound',
    'no Pacemaker cluster found on this machine, or permission denied (requires root or the haclient group). To check from another machine, save the output of cibadmin --query and run: systole takeover check FILE',
  );
}

const noteFinding = ({ kind, line, element, message }: Imported['notes'][number]): TakeoverFinding => ({
  level: kind === 'ignored' ? 'different' : 'known',
  text: `line ${line}, ${element}: ${message}`,
  advice: kind === 'ignored' ? 'check whether anything relies on it' : 'no action required',
});

/** Runs both policy engines on the same scenarios and reports the differences. */
async function engineFindings(context: Context, xml: string, cib: Cib): Promise<readonly TakeoverFinding[]> {
  const now = Date.now();
  const engine = await PacemakersEngine.open(xml);
  const answers: Answers[] = [];
  try {
    for (const question of questionsFor(cib)) {
      const there = await engine.ask(question, now);
      if (!there.ok) return [...findingsFor(answers), unasked(there.error)];
      answers.push({ question, there: there.value, here: planOf(cib, question, now, clusterTimeZone()) });
    }
  } finally {
    await engine.close();
  }
  const count = answers.length;
  if (!context.isJson) context.remark(`compared both policy engines on ${count} scenario${count === 1 ? '' : 's'}`);
  return findingsFor(answers);
}

function findingsFor(answers: readonly Answers[]): readonly TakeoverFinding[] {
  const [now] = answers;
  return [...(now === undefined ? [] : restless(now)), ...compareEngines(answers)];
}

const unasked = (problem: string): TakeoverFinding => ({
  level: 'known',
  text: `cannot compare with Pacemaker's policy engine: ${problem}`,
  advice: 'run the check on a cluster node that has crm_simulate (pacemaker-cli-utils)',
});

function render(findings: readonly TakeoverFinding[]): string {
  const parts = (Object.keys(headings) as TakeoverLevel[]).flatMap((level) => {
    const lines = findings
      .filter((finding) => finding.level === level)
      .map(({ text, advice }) => `  ${text}\n    → ${advice}`);
    return lines.length === 0 ? [] : [[headings[level], ...lines].join('\n')];
  });
  const isLost = findings.some(({ level }) => level === 'lost');
  return [...parts, ...(isLost ? [] : ['Nothing would be lost.'])].join('\n\n');
}
