/** Fills in the recipe for one program and one address, from the settings and from what the nodes have installed. */
import type { Program } from '@systole/diagnostics/findings/programs';
import { application, compose } from '../recipes/application.ts';
import { hotStandby } from '../recipes/hot-standby.ts';
import { fill, readParameters } from '../recipes/recipe.ts';
import { standbyChecks } from '../recipes/recipes.ts';
import { comparedFiles } from './compared-files.ts';
import type { SurveyedNode } from './preflight.ts';
import { type Address, defaultTimeoutMs, type Settings, stopFactor, unitMarginMs } from './settings.ts';

/** A database asks for a far longer timeout so that it is never killed. That is no estimate of how long it takes. */
const unitTimeoutMaxMs = 900_000;

const seconds = (ms: number): number => Math.ceil(ms / 1000);

/** The drivers take these timeouts for defaults, and do not pass them on to the program. */
const defaultTimeoutsS: readonly number[] = [20, seconds(defaultTimeoutMs)];
/** After the containers' time, Compose and the engine need the remaining third. */
const composeStopMinMs = 45_000;

const chosenSeconds = (ms: number): number => seconds(ms) + Number(defaultTimeoutsS.includes(seconds(ms)));

/** The timeout of the stop operation that gives the program this much time. A command has its own parameter for that. */
function stopSeconds(kind: Program['kind'], ms: number): number {
  if (kind === 'command') return seconds(Math.max(ms * stopFactor, defaultTimeoutMs));
  return chosenSeconds(kind === 'unit' ? ms + unitMarginMs : Math.max(ms * stopFactor, composeStopMinMs));
}

export const knownChecks = ({ kind, value }: Program): ReturnType<typeof standbyChecks.get> =>
  kind === 'unit' ? standbyChecks.get(value.replace(/\.service$/, '')) : undefined;

export function definitionOf(
  name: string,
  settings: Settings,
  { program, nodes }: { readonly program: Program; readonly nodes: readonly SurveyedNode[] },
  address?: Address,
): string {
  const { isStateless, startTimeoutMs, stopTimeoutMs } = settings;
  const { kind, value } = program;
  const installations = nodes.map(({ installation }) => installation);
  const fromUnit = (key: 'startTimeoutMs' | 'stopTimeoutMs'): number =>
    Math.max(defaultTimeoutMs, ...installations.map((one) => Math.min(one[key] ?? 0, unitTimeoutMaxMs) + unitMarginMs));
  const known = knownChecks(program);
  const files = settings.standbyFiles ?? known?.files;
  const { compared, excluded } = comparedFiles(nodes);
  const values = {
    id: name,
    ...(kind === 'unit' && { unit: value.replace(/\.service$/, '') }),
    ...(kind === 'compose' && { [isStateless ? 'compose' : 'directory']: value, engine: settings.engine }),
    ...(kind === 'command' && {
      command: value,
      user: settings.user,
      directory: settings.directory,
      environment: settings.environment.join(' '),
      environment_file: settings.environmentFile,
      forking: settings.isForking,
      kill_after: stopTimeoutMs && seconds(stopTimeoutMs),
    }),
    url: settings.check,
    files: files ?? compared.join(' '),
    except: files === undefined && compared.length > 0 ? excluded.join(' ') : undefined,
    check: settings.standbyCheck ?? known?.check,
    start_timeout: `${startTimeoutMs === undefined ? seconds(fromUnit('startTimeoutMs')) : chosenSeconds(startTimeoutMs)}s`,
    stop_timeout: `${stopTimeoutMs === undefined ? seconds(fromUnit('stopTimeoutMs')) : stopSeconds(kind, stopTimeoutMs)}s`,
    ...(address && { ip: address.ip, cidr_netmask: address.prefix, nic: settings.nic }),
  };
  const single = kind === 'compose' ? compose : application;
  const recipe = isStateless ? hotStandby : single;
  const words = Object.entries(values).flatMap(([key, text]) => (text === undefined ? [] : `${key}=${text}`));
  return fill(recipe, readParameters(recipe, words));
}
