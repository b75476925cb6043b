/** Runs this member's standby checks when another member asks for them. The commands come from its own copy of the CIB. */
import { subtle } from 'node:crypto';
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { StandbyReport, StandbyResult } from '@systole/api';
import { type Cib, configuredNames, echoesIn, withoutCredentials } from '@systole/cib';
import type { Present } from '@systole/diagnostics/decision/plan';
import type { ProcessEnded } from '@systole/kernel';
import type { Launch } from '@systole/linux/processes/launch';
import { ProcessRunner } from '@systole/linux/processes/process-runner';
import { awaitsConfiguration } from '@systole/machine/databases/shared-state';
import { type DigestCache, FileScan } from '@systole/machine/survey/file-facts';
import { configuredServices, mountedDirectories } from '@systole/machine/units/configured-services';
import { checkOutputPath } from '@systole/ra';
import { preparedDatabases } from '@systole/services/preparation';
import { quotingOutput, referringToOutput } from '@systole/status/standby/check-output';
import { checksOn, type ConfiguredCheck } from '@systole/status/standby/configured-checks';
import { sharedRuns } from '../runtime/shared-runs.ts';

/** The default timeout of a resource operation. */
const commandTimeoutMs = 20_000;
/** The member that asks waits 8 s for the reply. */
const replyWithinMs = 5000;
/** A round that takes longer than this is stuck on storage, unless it has very many slow commands. */
const roundTimeoutMs = 300_000;

export interface LocalCheckParts {
  readonly self: string;
  readonly cib: () => Cib;
  readonly present: () => Present;
  /** The key of the digests, which changes with the cluster key. */
  readonly key: () => Promise<{ readonly id: number; readonly secret: Uint8Array<ArrayBuffer> }>;
  readonly launch: Launch;
  /** The directory for the output of the commands that fail, as in `AgentPlaces`. */
  readonly agentState: string | undefined;
  readonly environment?: Readonly<Record<string, string>>;
  readonly commandTimeoutMs?: number;
}

interface CommandFailure {
  readonly ending: string;
  readonly lines: readonly string[];
}

export class LocalStandbyChecks {
  /** The results of a round that starts after this call. */
  readonly fresh = sharedRuns((): Promise<StandbyReport> => this.#round());
  readonly #parts: LocalCheckParts;
  readonly #runner: ProcessRunner;
  readonly #onEnded = new Map<string, (ended: ProcessEnded) => void>();
  #commands = 0;
  #listed: { readonly cib: Cib; readonly checks: readonly ConfiguredCheck[] } | undefined;
  #latest: StandbyReport | undefined;
  #digests: DigestCache = new Map();
  #current: { readonly check: ConfiguredCheck; readonly since: number } | undefined;

  constructor(parts: LocalCheckParts) {
    this.#parts = parts;
    this.#runner = new ProcessRunner((ended) => this.#onEnded.get(ended.id)?.(ended), undefined, parts.launch);
  }

  /** Fresh results if they are ready in time, and otherwise those of the last round. */
  async reply(): Promise<StandbyReport | undefined> {
    await Promise.race([this.fresh(), sleep(replyWithinMs, undefined, { ref: false })]);
    const { check, since = Infinity } = this.#current ?? {};
    if (check === undefined || performance.now() - since < roundTimeoutMs) return this.#latest;
    const { resource, primitives, isRunning } = check;
    const failure = { kind: 'unreadable', text: 'reading them does not finish; check the storage' } as const;
    return { keyId: this.#latest?.keyId ?? 0, results: [{ resource, primitives, isRunning, failure }] };
  }

  /**
   * Runs the commands of these primitives now, even if they are running here, and describes the failures. Undefined if they have none.
   * With `hasOutput`, the descriptions are only for a caller who may read logs.
   */
  async commandFailures(ids: readonly string[], { hasOutput = false } = {}): Promise<readonly string[] | undefined> {
    const own = this.#recentChecks().filter(({ primitives }) => primitives.some((id) => ids.includes(id)));
    const failures: (string | undefined)[] = [];
    for (const [command, [check]] of Map.groupBy(own, (one) => one.command)) {
      if (command === undefined || check === undefined) continue;
      const failure = await this.#failureOf(command);
      const text = failure && (await this.#recorded(check, failure));
      failures.push(hasOutput && text !== undefined ? quotingOutput(text, failure?.lines ?? []) : text);
    }
    return failures.length === 0 ? undefined : failures.filter((text) => text !== undefined);
  }

  /** Whether a command tests the configuration of this primitive. */
  hasCommand(id: string): boolean {
    return this.#recentChecks().some(({ primitives, command }) => primitives.includes(id) && command !== undefined);
  }

  /** Listing the checks reads the whole cluster's state, and a caller may ask about every service in a row. */
  #recentChecks(): readonly ConfiguredCheck[] {
    const { self, cib, present } = this.#parts;
    if (this.#listed?.cib !== cib()) {
      this.#listed = { cib: cib(), checks: checksOn(self, cib(), present()) };
      setImmediate(() => (this.#listed = undefined));
    }
    return this.#listed.checks;
  }

  async #round(): Promise<StandbyReport> {
    const { self, cib, present } = this.#parts;
    const key = await this.#parts.key();
    const scan = new FileScan({
      key: await subtle.importKey('raw', key.secret, { name: 'HMAC', hash: 'SHA-256' }, false, ['sign']),
      volumes: mountedDirectories(configuredServices(cib().configuration)),
      nodeNames: cib().configuration.nodes.map(({ name }) => name),
      previous: key.id === this.#latest?.keyId ? this.#digests : new Map(),
    });
    const failures = new Map<string, CommandFailure | undefined>();
    const results: StandbyResult[] = [];
    for (const check of checksOn(self, cib(), present())) {
      const { command, isHotStandby = false, paths, excluded = [], ...result } = check;
      this.#current = { check, since: performance.now() };
      if (paths !== undefined && !this.#willInstallFiles(check))
        results.push({ ...result, ...(await filesOf(scan, paths, excluded)) });
      if (command === undefined || (result.isRunning && !isHotStandby)) continue;
      if (!failures.has(command)) failures.set(command, await this.#failureOf(command));
      const failure = failures.get(command);
      const text = failure && (await this.#recorded(check, failure));
      if (text === undefined) results.push(result);
      else if (result.isRunning) results.push({ ...result, restartFailure: text });
      else results.push({ ...result, failure: { kind: 'command', text } });
    }
    this.#current = undefined;
    this.#digests = scan.digests;
    this.#latest = { keyId: key.id, results };
    return this.#latest;
  }

  /** The files of a database are compared only once the node has installed them. */
  #willInstallFiles({ primitives, isRunning }: ConfiguredCheck): boolean {
    const databases = isRunning ? [] : preparedDatabases(this.#parts.cib().configuration);
    return databases.some((one) => primitives.includes(one.resource) && awaitsConfiguration(one));
  }

  /** Keeps the output on this node, and returns a description that may be published. */
  async #recorded(
    { resource, primitives: [first = resource] }: ConfiguredCheck,
    { ending, lines }: CommandFailure,
  ): Promise<string> {
    if (lines.length === 0) return ending;
    const path = checkOutputPath(this.#parts.agentState, first, 'standby');
    try {
      await mkdir(dirname(path), { recursive: true });
      await writeFile(path, `${lines.join('\n')}\n`, { mode: 0o600 });
    } catch (error) {
      return `${ending}, and its output cannot be saved: ${(error as Error).message}`;
    }
    return referringToOutput(ending, configuredNames(this.#parts.cib().configuration).serviceOf(resource));
  }

  async #failureOf(command: string): Promise<CommandFailure | undefined> {
    const timeoutMs = this.#parts.commandTimeoutMs ?? commandTimeoutMs;
    const id = String(++this.#commands);
    const { outcome, stdout, stderr } = await new Promise<ProcessEnded>((resolve) => {
      this.#onEnded.set(id, resolve);
      this.#runner.start({
        type: 'startProcess',
        id,
        // Every user can read the arguments of a process, and the command may set variables.
        argv: ['/bin/sh', '-c', 'eval "$_0"'],
        environment: { ...this.#parts.environment, _0: command },
        stdin: '',
        timeoutMs,
        killAfterMs: 1000,
        outputLimitBytes: 4096,
      });
    });
    this.#onEnded.delete(id);
    if (outcome.type === 'exited' && outcome.code === 0) return undefined;
    const masked = withoutCredentials(`${stderr}\n${stdout}`, echoesIn(this.#parts.cib().configuration));
    const lines = masked.split('\n').filter((line) => line.trim() !== '');
    return { ending: describeEnd(outcome, timeoutMs), lines };
  }
}

function describeEnd(outcome: ProcessEnded['outcome'], timeoutMs: number): string {
  if (outcome.type === 'exited') return `exit status ${outcome.code}`;
  if (outcome.type === 'timedOut') return `timed out after ${timeoutMs / 1000} s`;
  return outcome.type === 'signalled' ? `killed by ${outcome.signal}` : outcome.message;
}

async function filesOf(
  scan: FileScan,
  paths: readonly string[],
  excluded: readonly string[],
): Promise<Pick<StandbyResult, 'files' | 'referencedFiles' | 'failure'>> {
  try {
    const files = await scan.read(paths, excluded);
    return { files, referencedFiles: await scan.referencedBy(files, excluded) };
  } catch (error) {
    return { failure: { kind: 'unreadable', text: (error as Error).message } };
  }
}
