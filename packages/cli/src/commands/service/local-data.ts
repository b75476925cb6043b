/** Warns, or asks on a terminal, if a service that runs on one node at a time keeps data that a failover would leave behind. */
import type { ServiceSurvey } from '@systole/api';
import { printable, sh } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import type { SurveyedProgram } from '@systole/services/definition/preflight';
import type { ServiceRequest } from '@systole/services/definition/request';
import {
  declarationAdvice,
  isAnonymousVolume,
  isWithin,
  replicationAdvice,
} from '@systole/services/state/service-data';
import { formatSize } from '@systole/services/volume/checks';
import type { Context } from '../../shell/context.ts';
import { surveyStorage } from './volume-survey.ts';

const mayLeaveData = ({ settings }: ServiceRequest, nodes: readonly ServiceSurvey[]): boolean =>
  !settings.isStateless && settings.hasNoData !== true && nodes.length > 1;

function localDirectories(request: ServiceRequest, nodes: readonly ServiceSurvey[]): readonly string[] {
  if (!mayLeaveData(request, nodes)) return [];
  return [...new Set(nodes.flatMap(({ installation }) => installation?.stateDirectories ?? []))];
}

const dataOptions = (directories: readonly string[]): string => directories.map((path) => sh`--data ${path}`).join(' ');

/** Names each directory once, although the nodes are surveyed before and after the start. */
export function warnOfLocalData(
  context: Context,
  request: ServiceRequest,
  nodes: readonly ServiceSurvey[],
  replicated: readonly string[] = [],
): void {
  const { name } = request;
  const all = localDirectories(request, nodes);
  // A Compose volume that does not exist on a node is reported by its name.
  const isReplicated = (path: string): boolean =>
    replicated.some((one) => isWithin(path, one) || one.endsWith(`/${path}/_data`));
  for (const directory of all.filter((path) => !isReplicated(path))) {
    const fact = printable(
      `warning: ${name} keeps data in ${directory} on a local disk, and Systole does not copy it.`,
    );
    const remedy = `To keep it, ${replicationAdvice(name, all, replicated)} (docs/how-to/replicated-data.md)`;
    if (!context.remarks.some((remark) => remark.startsWith(fact)))
      context.remark(`${fact} After a failover or a move, it runs without that data. ${printable(remedy)}`);
  }
}

/** `surveys` has the nodes' results for each program, after the start. */
export function noteUnknownData(
  context: Context,
  request: ServiceRequest,
  surveys: readonly (readonly ServiceSurvey[])[],
): void {
  const isUnknown = (nodes: readonly ServiceSurvey[]): boolean =>
    mayLeaveData(request, nodes) && localDirectories(request, nodes).length === 0;
  if (request.storage === undefined && surveys.length > 0 && surveys.every(isUnknown))
    context.remark(
      `note: no local data of ${request.name} was found, but the search can miss some; ${declarationAdvice(request.name)}`,
    );
}

/** Returns the request with the operator's answer. @throws SystoleError `refused` if they cancel. */
export async function askAboutLocalData(
  context: Context,
  request: ServiceRequest,
  programs: readonly SurveyedProgram[],
): Promise<ServiceRequest> {
  const { terminal, options } = context;
  const { name, settings, storage } = request;
  const directories = [...new Set(programs.flatMap(({ nodes }) => localDirectories(request, nodes)))];
  if (
    storage !== undefined ||
    directories.length === 0 ||
    !terminal.isInteractive ||
    options.isForced ||
    options.isDryRun
  )
    return request;
  const question = { directories: [], disks: [], findsSpares: true };
  const found = await surveyStorage(context, name, question, []);
  const spares = Map.groupBy(
    found.flatMap((one) => one.storage.spares),
    ({ path }) => path,
  );
  const [[disk] = [], second] = [...spares.values()].filter((all) => all.length >= 2);
  const hasAnonymous = directories.some(isAnonymousVolume);
  const offer = second === undefined && !hasAnonymous ? disk : undefined;
  const manual = hasAnonymous
    ? '--data DIRECTORY --disk DEVICE, after you have replaced each anonymous volume with a directory'
    : `${dataOptions(directories)} --disk DEVICE`;
  const answers = [
    [
      'cancel',
      offer === undefined
        ? `change nothing. To replicate the data, repeat the command with ${manual}`
        : 'change nothing',
    ],
    ...(offer === undefined
      ? []
      : [
          [
            'replicate',
            `replicate it between two nodes, on their unused disk ${offer.path} (${formatSize(offer.bytes)})`,
          ],
        ]),
    ['local', 'leave it on the local disk; the status keeps warning'],
    ['no-data', 'declare that the service does not need these files after a failover'],
  ];
  const text =
    `${name} keeps data in ${directories.join(', ')}, and possibly elsewhere. After a failover, it would run without that data.\n` +
    `${answers.map(([word = '', meaning]) => `  ${word.padEnd(9)}  ${meaning}\n`).join('')}What should happen to the data?`;
  const answer = await terminal.ask(
    text,
    answers.map(([word = '']) => word),
  );
  if (answer === 'replicate' && offer !== undefined)
    return { ...request, storage: { directories, disks: [{ path: offer.path }] } };
  if (answer === 'no-data') return { ...request, settings: { ...settings, hasNoData: true } };
  if (answer === 'local') return request;
  throw refused(`${name} was not added. To replicate its data, repeat the command with ${manual}`);
}
