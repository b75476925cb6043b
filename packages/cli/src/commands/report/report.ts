/** `systole report`: creates a support archive without secrets. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { type Cib, emptyCib, exportCib } from '@systole/cib';
import { formatDiagnostic, printableJson, printableLines, SystoleError } from '@systole/kernel';
import { writePrivateFile } from '../../shell/private-file.ts';
import { verifyFindings } from '../../editing/verify-findings.ts';
import { printConfiguration } from '@systole/language/session';
import { renderStatus } from '../../render/status.ts';
import { liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { describeFailure, expectedFailure } from '../../shell/failure.ts';
import { formatTime } from '@systole/diagnostics/text/time';
import { runFileSync } from '@systole/machine/system/run-file';
import { liveQuorumFacts } from '../../shell/quorum-facts.ts';
import { collectInputs } from './inputs.ts';
import { outputMask, shareableCib } from './masking.ts';
import { timeline } from '../history/timeline.ts';

export async function report(context: Context, args: readonly string[]): Promise<void> {
  const name = `systole-report-${new Date().toISOString().replace(/[:T]/g, '-').slice(0, 19)}`;
  const archive = resolve(args[0] ?? `${name}.tar.gz`);
  const directory = mkdtempSync(join(tmpdir(), 'systole-report-'));
  const own = join(directory, name);
  mkdirSync(own);
  const maskOutput = outputMask(await cibIfAvailable(context));
  const write = (file: string, text: string): void => {
    mkdirSync(dirname(join(own, file)), { recursive: true });
    writeFileSync(join(own, file), readable(file, quotesPrograms(file) ? maskOutput(text) : text), { mode: 0o600 });
  };
  try {
    await collect(context, write);
    const packed = join(directory, 'report.tar.gz');
    const { status, stderr, error } = runFileSync('tar', ['-czf', packed, '-C', directory, name]);
    if (error !== undefined || status !== 0)
      throw new SystoleError('failed', `cannot write ${archive}: ${error?.message ?? stderr.trim()}`);
    writePrivateFile(archive, readFileSync(packed));
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
  context.answer({ file: archive }, `wrote ${archive}; passwords, environment values and headers are masked`);
}

/** The other files are rendered from masked data. */
const quotesPrograms = (file: string): boolean =>
  !['cib.xml', 'configuration.crm', 'configurations.json'].includes(file) && !file.includes('/policy-inputs/');

/**
 * Escapes control characters in text and JSON files so that they are safe to display. Files meant to be loaded again
 * are unchanged.
 */
export function readable(file: string, text: string): string {
  if (file.endsWith('.txt')) return printableLines(text);
  return file.endsWith('.json') ? printableJson(text) : text;
}

async function collect(context: Context, write: (file: string, text: string) => void): Promise<void> {
  const parts: readonly (readonly [string, () => Promise<string> | string])[] = [
    [
      'status.txt',
      async () =>
        renderStatus(await context.client.getStatus({ output: false }), {
          hasColours: false,
          showsInactive: true,
          showsFailures: true,
          now: Date.now(),
        }),
    ],
    ['status.json', async () => JSON.stringify(await context.client.getStatus({ output: false }), null, 1)],
    ['cib.xml', async () => exportCib(shareableCib(await liveCib(context)))],
    ['configuration.crm', async () => printConfiguration(shareableCib(await context.client.cib()).configuration)],
    [
      'configurations.json',
      async () => JSON.stringify((await context.client.listConfigurations()).configurations, null, 1),
    ],
    [
      'verify.txt',
      async () =>
        verifyFindings((await context.client.cib()).configuration, await liveQuorumFacts(context))
          .map(formatDiagnostic)
          .join('\n'),
    ],
    [
      'timeline.txt',
      async () =>
        (await timeline(context))
          .map(({ at, level, tellers, event, text }) =>
            [formatTime(at), level, tellers.join(','), event, text].join('  '),
          )
          .join('\n'),
    ],
    ['fencing.json', async () => JSON.stringify((await context.client.getFencingHistory()).history, null, 1)],
    ['quorum.json', async () => JSON.stringify(await context.client.getQuorum(), null, 1)],
  ];
  const missing: string[] = [];
  for (const [index, [file, read]] of parts.entries()) {
    context.terminal.progress(`${index + 1} of ${parts.length}: ${file}`);
    try {
      write(file, await read());
    } catch (error) {
      missing.push(`${file}: ${expectedFailure(error).message}`);
    }
  }
  missing.push(...(await collectNodes(context, write)));
  missing.push(...(await collectInputs(context, write)));
  context.terminal.progress();
  write('missing.txt', missing.join('\n'));
  for (const line of missing) context.remark(`not in the report: ${line}`);
}

async function cibIfAvailable(context: Context): Promise<Cib> {
  try {
    return await context.client.cib();
  } catch (error) {
    // Without a daemon, the report has no logs either.
    if (describeFailure(error) === undefined) throw error;
    return emptyCib;
  }
}

/**
 * Writes a directory for each member with its log, events, metrics and network state.
 * @returns descriptions of what is missing.
 */
async function collectNodes(context: Context, write: (file: string, text: string) => void): Promise<readonly string[]> {
  context.terminal.progress('collecting data from all nodes');
  const [{ parts, missing }, { nodes }] = await Promise.all([context.client.gather('files'), context.client.status()]);
  for (const { node, files = {} } of parts)
    for (const [name, text] of Object.entries(files)) write(join(basename(node), basename(name)), text);
  const responded = new Set(parts.map(({ node }) => node));
  const offline = nodes.filter(
    ({ name, kind }) => kind === 'member' && !responded.has(name) && !missing.includes(name),
  );
  return [
    ...missing.map((node) => `${node}: timed out`),
    ...offline.map(({ name }) => `${name}: not currently a member; run systole report on that node`),
  ];
}
