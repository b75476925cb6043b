/**
 * Runs the locally installed Pacemaker policy engine. Scenarios are applied with Pacemaker's own tools to a copy of its
 * own CIB, so that Systole's import and export cannot influence the result.
 */
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fail, type Result } from '@systole/kernel';
import { type RunFailure, runFile } from '@systole/machine/system/run-file';
import { type PlannedAction, actionsOfGraph } from '@systole/takeover/planned-actions';
import type { Question } from '@systole/takeover/questions';
import { environment } from './machine.ts';

/** Timeout for each tool. A CIB with 32 nodes and thousands of resources takes seconds. */
const ANSWER_MS = 120_000;

export class PacemakersEngine {
  readonly #directory: string;

  private constructor(directory: string) {
    this.#directory = directory;
  }

  /** @param xml The CIB exactly as Pacemaker wrote it. */
  static async open(xml: string): Promise<PacemakersEngine> {
    const directory = await mkdtemp(join(tmpdir(), 'systole-takeover-')); // mode 0700, because a CIB contains secrets
    const engine = new PacemakersEngine(directory);
    await writeFile(join(directory, 'cib.xml'), xml, { mode: 0o600 });
    return engine;
  }

  async close(): Promise<void> {
    await rm(this.#directory, { recursive: true, force: true });
  }

  /**
   * Returns the actions that Pacemaker plans for a scenario, or the tool's last output line if it fails. After a
   * failure, no difference may be reported.
   *
   * @param now Unix time in milliseconds.
   */
  async ask(question: Question, now: number): Promise<Result<readonly PlannedAction[], string>> {
    const [cib, graph] = ['asked.xml', 'graph.xml'].map((name) => join(this.#directory, name)) as [string, string];
    await writeFile(cib, await readFile(join(this.#directory, 'cib.xml')), { mode: 0o600 });
    await rm(graph, { force: true });
    const awake = ['crm_attribute', '--type', 'crm_config', '--name', 'maintenance-mode', '--update', 'false'];
    const date = new Date(now).toISOString().replace(/\.\d+Z$/, 'Z');
    const simulate = ['crm_simulate', '--run', '--quiet', '--xml-file', cib, '--save-graph', graph];
    const asked = [
      awake,
      ...(question.type === 'standby'
        ? [['crm_attribute', '--node', question.node, '--name', 'standby', '--update', 'on', '--lifetime', 'forever']]
        : []),
      [...simulate, '--set-datetime', date, ...(question.type === 'lost' ? ['--node-fail', question.node] : [])],
    ];
    for (const command of asked) {
      const problem = await run(command, cib);
      if (problem !== undefined) return fail(problem);
    }
    try {
      return actionsOfGraph(await readFile(graph, 'utf8'));
    } catch (error) {
      return fail(`crm_simulate wrote no graph: ${(error as Error).message}`);
    }
  }
}

/**
 * Runs a Pacemaker tool on the file `cib`. Returns undefined on success, or else an error that includes its last output
 * line.
 */
function run(command: readonly string[], cib: string): Promise<string | undefined> {
  // Use the lowest priority, so as not to disturb the cluster running on this machine.
  return runFile('nice', ['-n', '19', ...command], { env: { ...environment, CIB_file: cib }, timeout: ANSWER_MS }).then(
    () => undefined,
    ({ stdout = '', stderr = '', killed, code }: RunFailure) => {
      const last = `${stdout}\n${stderr}`.trim().split('\n').at(-1) ?? '';
      const how = killed === true ? `timed out after ${ANSWER_MS / 1000} s` : `exit status ${String(code)}`;
      return `${command[0] ?? ''}: ${how}${last === '' ? '' : `: ${last}`}`;
    },
  );
}
