/**
 * Reports this node's disk and DNS problems, an unclean reboot, and an outdated daemon: in its log and history, and in private attributes from which every member builds
 * `status`, metrics and alerts. Network problems are only logged, because the other members may be unreachable.
 */
import type { NodeRow, StatusFinding } from '@systole/api';
import { attributesOn, type Cib, type DiskHealth, type FactRequest, factUpdate, nodeFacts, stated } from '@systole/cib';
import type { NameProblem } from '@systole/node';
import { dismissedReboot } from '@systole/status/unclean-reboots';
import type { RunRecord } from './storage/run-record.ts';
import type { DiskWatch } from './storage/disk-watch.ts';
import type { RecordEvent } from './storage/event-log.ts';

const checkEveryMs = 5000;
/** Maximum number of names listed. When DNS is down, all names fail the same way. */
const namesListedMax = 3;

interface HealthReporterParts {
  readonly self: string;
  readonly disk: Pick<DiskWatch, 'check' | 'health' | 'lowSpace' | 'lastStall'>;
  readonly fullRunDirectory?: () => Promise<string | undefined>;
  readonly linkTrackingProblem?: () => string | undefined;
  readonly run?: Pick<RunRecord, 'uncleanReboot' | 'dismiss'>;
  readonly nameProblems: () => readonly NameProblem[];
  readonly pendingRestart: () => Promise<NodeRow['pendingRestart']>;
  readonly networkFindings: () => readonly StatusFinding[];
  readonly cib: () => Cib;
  /** Resolves once all members have the attributes, or the update has failed. */
  readonly publish: (update: FactRequest) => Promise<unknown>;
  readonly record: RecordEvent;
}

function describeNames(problems: readonly NameProblem[]): string | undefined {
  if (problems.length === 0) return undefined;
  const listed = problems.slice(0, namesListedMax).map(({ name, error, addresses: [address] }) => {
    const consequence = address === undefined ? 'no address is known' : `using its last address, ${address}`;
    return `${name} (${error}; ${consequence})`;
  });
  const more = problems.length - listed.length;
  return `${listed.join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}

export class HealthReporter {
  readonly #parts: HealthReporterParts;
  #timer: NodeJS.Timeout | undefined;
  #isPublishing = false;
  #disk: DiskHealth | undefined;
  #fullRunDirectory: string | undefined;
  #failingNames = '';
  #names: string | undefined;
  #restart: NodeRow['pendingRestart'];
  #isReadingVersion = false;
  #isCheckingRunDirectory = false;
  /** In how many consecutive checks each network problem was found, by its text. */
  #network: ReadonlyMap<string, number> = new Map();

  constructor(parts: HealthReporterParts) {
    this.#parts = parts;
  }

  start(): void {
    const check = (): void => void this.#parts.disk.check().then(() => this.#report());
    this.#timer = setInterval(check, checkEveryMs);
    check();
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  async #report(): Promise<void> {
    if (this.#timer === undefined) return;
    this.#noteDisk();
    this.#noteNames();
    this.#noteNetwork();
    void this.#readVersion();
    void this.#checkRunDirectory();
    await this.#publish();
  }

  /** The next check publishes the result, because a hung disk must not delay the report about it. */
  async #readVersion(): Promise<void> {
    if (this.#isReadingVersion) return;
    this.#isReadingVersion = true;
    this.#restart = await this.#parts.pendingRestart();
    this.#isReadingVersion = false;
  }

  /** Runs apart from the other checks, because the directory may be on a hung disk. */
  async #checkRunDirectory(): Promise<void> {
    if (this.#isCheckingRunDirectory) return;
    this.#isCheckingRunDirectory = true;
    const before = this.#fullRunDirectory;
    this.#fullRunDirectory = await this.#parts.fullRunDirectory?.();
    this.#isCheckingRunDirectory = false;
    if (this.#fullRunDirectory !== before) await this.#publish();
  }

  #noteDisk(): void {
    const { self, disk, record } = this.#parts;
    const { health } = disk;
    if (health === this.#disk) return;
    this.#disk = health;
    const about = { node: self };
    if (health === undefined) record('info', 'disk.works', `the state disk of ${self} has recovered`, about);
    else if (health.state === 'slow') record('warn', 'disk.slow', `${self}: ${health.description}`, about);
    else {
      const text = `${self} cannot store changes: ${health.description}`;
      if (health.state === 'full') record('warn', 'disk.full', text, about);
      else if (health.state === 'hung') record('warn', 'disk.hung', text, about);
      else record('warn', 'disk.failed', text, about);
    }
  }

  /**
   * Logs only when the set of failing names changes, because a name's error may alternate between a timeout and a
   * refusal.
   */
  #noteNames(): void {
    const { self, nameProblems, record } = this.#parts;
    const problems = nameProblems();
    const failing = problems.map(({ name }) => name).join();
    if (failing === this.#failingNames) return;
    this.#failingNames = failing;
    this.#names = describeNames(problems);
    if (this.#names === undefined) record('info', 'dns.works', `${self} resolves all host names again`, { node: self });
    else record('warn', 'dns.failed', `${self} cannot resolve ${this.#names}`, { node: self });
  }

  /** Logs a problem once, when two checks in a row have found it, so that nodes starting together log nothing. */
  #noteNetwork(): void {
    const { self, networkFindings, record } = this.#parts;
    const findings = networkFindings();
    this.#network = new Map(findings.map(({ text }) => [text, (this.#network.get(text) ?? 0) + 1]));
    for (const { text, advice } of findings) {
      if (this.#network.get(text) === 2) record('warn', 'network.problem', `${text}. Fix: ${advice}`, { node: self });
    }
  }

  /** Publishes changed attributes. A node that is not currently a member retries at the next check. */
  async #publish(): Promise<void> {
    const { self, cib, publish, run } = this.#parts;
    const disk = this.#disk;
    if (attributesOn(cib(), self).get(nodeFacts.uncleanReboot.name) === dismissedReboot) run?.dismiss();
    const update = factUpdate(
      cib(),
      self,
      stated(nodeFacts.uncleanReboot, run?.uncleanReboot),
      stated(nodeFacts.diskHealth, disk),
      stated(nodeFacts.diskProblem, disk?.state === 'slow' ? undefined : disk?.description),
      stated(nodeFacts.lowDiskSpace, this.#parts.disk.lowSpace),
      stated(nodeFacts.fullRunDirectory, this.#fullRunDirectory),
      stated(nodeFacts.diskStall, this.#parts.disk.lastStall),
      stated(nodeFacts.linkTrackingProblem, this.#parts.linkTrackingProblem?.()),
      stated(nodeFacts.dnsProblem, this.#names),
      stated(nodeFacts.pendingRestart, this.#restart),
    );
    if (update === undefined || this.#isPublishing) return;
    this.#isPublishing = true;
    try {
      await publish(update);
    } finally {
      this.#isPublishing = false;
    }
  }
}
