/** Reads the recent output of a resource's services on this node, and masks the secrets in it. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ResourceLog } from '@systole/api';
import {
  type Cib,
  type Configuration,
  distinctSecrets,
  echoesInHistory,
  withoutEchoes,
  withoutLoggedSecrets,
} from '@systole/cib';
import type { Present } from '@systole/diagnostics/decision/plan';
import { printable } from '@systole/kernel';
import { runFile } from '@systole/machine/system/run-file';
import { type AgentPlaces, checkKinds, checkOutputPath, driverPath } from '@systole/ra';
import { releaseLogName, releaseSteps } from '@systole/services/versions/rollouts';
import { type LoggingService, loggingServices, type LogSource } from '@systole/status/log-sources';
import { EnvironmentSecrets, relatedUnits } from '../resources/environment-secrets.ts';

/** For each program. Three run in sequence, within the timeout of a cluster query. */
const timeoutMs = 2500;
const outputBytesMax = 16 * 1024 * 1024;
const fileBytesMax = 512 * 1024;
/** Longer lines keep their beginning, so that a secret is never separated from the name that identifies it. */
const lineLengthMax = 1000;

interface LogRequest {
  readonly resource: string;
  readonly lines: number;
  /** Only the output of failed checks is needed. */
  readonly isOnlyChecks?: true;
}

interface Site {
  readonly cib: Cib;
  /** The configurations in the history. */
  readonly earlier: Iterable<Configuration>;
  readonly node: string;
  readonly places: AgentPlaces;
  readonly present: Present;
  /** The node's state directory. */
  readonly state: string;
}

interface Wanted {
  readonly source: LogSource;
  readonly about?: Partial<Pick<ResourceLog, 'source' | 'isDeploy' | 'check'>>;
}

type Output = Pick<ResourceLog, 'lines' | 'at'>;

export async function resourceLogs(
  { resource, lines, isOnlyChecks }: LogRequest,
  site: Site,
): Promise<readonly ResourceLog[]> {
  const configured = echoesInHistory(site.cib, site.earlier);
  const services = loggingServices(
    site.cib,
    resource,
    site.node,
    site.present,
    site.places.inherited?.['SYSTOLE_LOG_DIRECTORY'],
  );
  const deployLogs = releaseSteps.map((step): Wanted => ({
    source: { file: join(site.state, releaseLogName(resource, step)) },
    about: { isDeploy: true },
  }));
  const checkLogs = ({ resource: id }: LoggingService): readonly Wanted[] =>
    checkKinds.map((check) => ({
      source: { file: checkOutputPath(site.places.agentState, id, check) },
      about: { check, source: `the last failure of the ${check} check` },
    }));
  const exists = ({ source }: Wanted): boolean => existsSync(describe(source));
  const wanted = (service: LoggingService, index: number): readonly Wanted[] => [
    ...(isOnlyChecks ? [] : service.sources.map((source) => ({ source }))),
    ...[...(index === 0 && !isOnlyChecks ? deployLogs : []), ...checkLogs(service)].filter(exists),
  ];
  const logs = services.flatMap((service, index) =>
    wanted(service, index).map(async ({ source, about: more }): Promise<readonly ResourceLog[]> => {
      const about = { resource: service.resource, source: describe(source), ...more };
      try {
        const output = await read(source, service, lines, site.places);
        if (output.lines.length === 0) return [];
        const own = await new EnvironmentSecrets(showUnit).ofService(service);
        const secrets = distinctSecrets([...configured, ...own]);
        const masked = withoutEchoes(output.lines.slice(-lines).join('\n'), secrets).split('\n');
        return [{ ...about, ...output, lines: masked.map(presentable) }];
      } catch (error) {
        return [{ ...about, lines: [], problem: printable((error as Error).message) }];
      }
    }),
  );
  return (await Promise.all(logs)).flat();
}

function describe(source: LogSource): string {
  if ('file' in source) return source.file;
  if ('composeDirectory' in source) return `the containers of ${source.composeDirectory}`;
  return 'unit' in source ? `journalctl -u ${source.unit}` : `journalctl -t ${source.tags[0]}`;
}

function presentable(line: string): string {
  // oxlint-disable-next-line no-control-regex -- removes a terminal's color codes
  const plain = line.slice(0, 2 * lineLengthMax).replaceAll(/\u001B\[[\d;]*m/g, '');
  const masked = printable(withoutLoggedSecrets(plain.replaceAll('\t', '    ').trimEnd()));
  return masked.length > lineLengthMax ? `${masked.slice(0, lineLengthMax).toWellFormed()}…` : masked;
}

async function read(
  source: LogSource,
  { resource, parameters }: LoggingService,
  count: number,
  places: AgentPlaces,
): Promise<Output> {
  if ('file' in source) {
    const text = await output(driverPath(places, 'log-file'), source.file, String(fileBytesMax));
    const [modified = '', ...lines] = text.trimEnd().split('\n');
    return { lines, at: Math.round(Number(modified) * 1000) };
  }
  if ('composeDirectory' in source) {
    const settings = Object.entries(parameters).map(([name, value]) => [`OCF_RESKEY_${name}`, value] as const);
    const variables = {
      OCF_RESOURCE_INSTANCE: resource,
      SYSTOLE_LOG_LINES: String(count),
      ...Object.fromEntries(settings),
    };
    return timestamped(await outputWith(variables, `${places.own}/compose/compose`, ['logs']));
  }
  const matches =
    'tags' in source
      ? source.tags.map((tag) => `--identifier=${tag}`)
      : (await withParts(source.unit)).map((unit) => `--unit=${unit}`);
  const format = ['--quiet', '--no-pager', '--no-hostname', '--all', '--output=short-iso'];
  return timestamped(await output('journalctl', ...format, `--lines=${count}`, ...matches));
}

function timestamped(text: string): Output {
  const lines = text.split('\n').filter((line) => line !== '');
  const at = lines.map((line) => Date.parse(/^\d{4}-\S+/.exec(line)?.[0] ?? '')).findLast(Number.isFinite);
  return { lines, ...(at === undefined ? {} : { at }) };
}

/** A unit such as Debian's `postgresql.service` or a timer only launches the units that do the work. */
async function withParts(unit: string): Promise<readonly string[]> {
  return [unit, ...relatedUnits(await showUnit(unit, 'ConsistsOf,Triggers'))];
}

const showUnit = (unit: string, properties: string): Promise<string> =>
  existsSync('/run/systemd/system')
    ? output('systemctl', 'show', `--property=${properties}`, '--', unit)
    : Promise.resolve('');

/** Empty if the program is not installed. @throws if it fails or hangs. */
const output = (program: string, ...args: readonly string[]): Promise<string> => outputWith({}, program, args);

async function outputWith(variables: NodeJS.ProcessEnv, program: string, args: readonly string[]): Promise<string> {
  const env = { ...process.env, ...variables };
  const run = runFile(program, args, {
    env,
    timeout: timeoutMs,
    killSignal: 'SIGKILL',
    maxBuffer: outputBytesMax,
  }).then(
    ({ stdout }) => stdout,
    (error: NodeJS.ErrnoException & { readonly stderr?: string; readonly killed?: boolean }) => {
      if (error.code === 'ENOENT') return '';
      if (error.killed === true) return undefined;
      throw new Error(error.stderr?.trim() || error.message);
    },
  );
  // A process on hung storage survives SIGKILL.
  const text = await Promise.race([run, sleep(timeoutMs, undefined, { ref: false })]);
  if (text === undefined) throw new Error(`timed out after ${timeoutMs / 1000} s`);
  return text;
}
