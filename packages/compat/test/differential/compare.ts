/** Runs one command line with Pacemaker's tool and with ours, on copies of the same CIB. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { type Element, exportCib, importCib, parseTree } from '@systole/cib';
import { offlineContext } from '../../src/call/offline-cib.ts';
import { planHere } from '../../src/planning-jobs.ts';
import { runAgentCommand } from '../../src/run.ts';
import type { Comparison, Outcome, Tool } from './tool.ts';

const installed = '/usr/sbin';

/** Our own programs can be installed under the same names. */
export function pacemakerVersion(): string | undefined {
  if (!existsSync('/usr/share/pacemaker/pacemaker.rng') || !existsSync(join(installed, 'cibadmin'))) return undefined;
  const { stdout } = spawnSync(join(installed, 'cibadmin'), ['--version'], { encoding: 'utf8' });
  return /^Pacemaker (\S+)\nWritten by/.exec(stdout)?.[1];
}

export function runPacemaker(directory: string, program: string, argv: readonly string[], cib: string): Outcome {
  const file = join(directory, 'cib.xml');
  writeFileSync(file, cib);
  // The tools that are shell scripts would ask a running cluster for the local node's name.
  writeFileSync(join(directory, 'crm_node'), '#!/bin/sh\nuname -n\n', { mode: 0o755 });
  const env = { CIB_file: file, PATH: `${directory}:${installed}:/usr/bin:/bin`, TZ: 'UTC' };
  const { status, stdout, stderr } = spawnSync(join(installed, program), argv, {
    env,
    encoding: 'utf8',
    input: '',
    cwd: directory,
  });
  return { code: status ?? -1, stdout, stderr, cib: readFileSync(file, 'utf8') };
}

export async function runSystole(program: string, argv: readonly string[], cib: string): Promise<Outcome> {
  const context = offlineContext({ self: hostname(), timeZone: 'UTC', wall: Date.now(), plan: planHere });
  const { code, out, errors, files } = await runAgentCommand(
    { program, instance: '', argv: ['--edit-cib-text', cib, ...argv] },
    context,
  );
  return { code, stdout: out.join('\n'), stderr: errors.join('\n'), cib: files?.cib ?? cib };
}

/** Attributes that record when and by which program a document was written. */
const incidental =
  /^(?:request|api-version|cib-last-written|update-\w+|num_updates|last-granted|crm-debug-origin|end)$/;

/** The schema allows these anywhere among the children of a resource or node. */
const rankOf = ({ name }: Element): number =>
  ['meta_attributes', 'instance_attributes', 'utilization', 'operations'].indexOf(name);

/** One line for each element, with sorted attributes. */
function outline({ name, attributes, children, text }: Element, depth = 0): readonly string[] {
  const embedded = text.startsWith('<') ? parseTree(text) : undefined;
  if (embedded?.ok === true) return outline(embedded.value, depth);
  const pairs = Object.entries(attributes).filter(([key]) => !incidental.test(key));
  const own = `${' '.repeat(depth)}${name} ${pairs
    .map(([key, value]) => `${key}=${value}`)
    .toSorted()
    .join(' ')} ${text}`.trimEnd();
  // Error messages are for people.
  return [
    own,
    ...children
      .filter((child) => child.name !== 'errors')
      .toSorted((a, b) => rankOf(a) - rankOf(b))
      .flatMap((child) => outline(child, depth + 1)),
  ];
}

/** Both sides go through our importer and exporter, which remove differences of notation such as `Master` and `Promoted`. */
export function cibLines(xml: string): readonly string[] {
  const imported = importCib(xml);
  const tree = parseTree(imported.ok ? exportCib(imported.value.cib) : xml);
  return tree.ok ? outline(tree.value).map((line) => line.replace(/ epoch=\d+/, '')) : [xml];
}

function outputLines(tool: Tool, argv: readonly string[], { stdout }: Outcome): readonly string[] {
  const tree = stdout.startsWith('<') ? parseTree(stdout) : undefined;
  const text = tool.isParsed?.(argv) === true ? stdout.split('\n').map((line) => line.trimEnd()) : [];
  const lines = tree?.ok === true ? outline(tree.value) : text;
  return lines.map((line) => tool.normalize?.(line) ?? line).filter((line) => line !== '');
}

const isEqual = (a: readonly string[], b: readonly string[]): boolean => a.join('\n') === b.join('\n');

/** Undefined if they agree. The output of a failed command is not compared. */
export function differenceOf(
  tool: Tool,
  argv: readonly string[],
  pacemaker: Outcome,
  systole: Outcome,
): Comparison['aspect'] | undefined {
  if (pacemaker.code !== systole.code) return 'status';
  if (pacemaker.cib !== systole.cib && !isEqual(cibLines(pacemaker.cib), cibLines(systole.cib))) return 'cib';
  const isCompared = pacemaker.code === 0 || tool.name === 'crm_diff';
  return isCompared && !isEqual(outputLines(tool, argv, pacemaker), outputLines(tool, argv, systole))
    ? 'output'
    : undefined;
}

export function describeDifference(tool: Tool, { argv, aspect, pacemaker, systole }: Comparison): string {
  const linesOf = (outcome: Outcome): readonly string[] => {
    if (aspect === 'status') return [`exit ${outcome.code}: ${outcome.stderr.trim().split('\n')[0] ?? ''}`];
    return aspect === 'cib' ? cibLines(outcome.cib) : outputLines(tool, argv, outcome);
  };
  const [theirs, ours] = [linesOf(pacemaker), linesOf(systole)];
  const only = (mark: string, lines: readonly string[], others: readonly string[]): readonly string[] =>
    lines
      .filter((line) => !others.includes(line))
      .slice(0, 4)
      .map((line) => `  ${mark}: ${line.trim()}`);
  const details = [...only('Pacemaker', theirs, ours), ...only('Systole', ours, theirs)];
  const command = [tool.name, ...argv.map((word) => (word.length > 300 ? '…' : word))].join(' ');
  return [
    `${command}: different ${aspect}`,
    ...(details.length === 0 ? ['  in the order or number of lines'] : details),
  ].join('\n');
}
