/** Writes settings to the resources of a service. It changes only the named ones, so manual edits are kept. */
import type { Configuration, Primitive } from '@systole/cib';
import { type Program, programOf } from '@systole/diagnostics/findings/programs';
import { defined } from '@systole/kernel';
import type { Draft } from '@systole/language/draft/draft';
import { refused } from '@systole/procedures/run';
import { serviceNamed } from '../parts.ts';
import { dataMountsOf } from './data-mounts.ts';
import { assignDataNode } from './data-nodes.ts';
import { assign, changeMembers, edited, freeId, primitiveFrom, putPrimitive } from './draft-edits.ts';
import { withAddresses } from './edit-addresses.ts';
import { withNeeds } from './edit-needs.ts';
import type { SurveyedProgram } from './preflight.ts';
import { definitionOf, knownChecks } from './recipe.ts';
import type { ServiceRequest } from './request.ts';
import {
  declaredStorage,
  isSameProgram,
  layoutOf,
  metaOf,
  parameterOf,
  readSettings,
  type Setting,
  type Settings,
  specialTimeouts,
  timeoutOf,
} from './settings.ts';

/** The primitive that `service add` would create for a program. */
type Fresh = (id: string, program: Program) => Primitive;

type Timeouts = ReturnType<typeof specialTimeouts>;

const parameters = {
  user: 'user',
  directory: 'directory',
  environment: 'environment',
  environmentFile: 'environment_file',
  isForking: 'forking',
  stopTimeoutMs: 'kill_after',
} as const;

const checks = {
  check: 'health-check',
  checkTimeout: 'health-check-timeout',
  standbyCheck: 'standby-check',
  standbyFiles: 'standby-files',
} as const;

export function withSettings(
  before: Configuration,
  request: ServiceRequest,
  surveyed: readonly SurveyedProgram[],
): Configuration {
  const { name, settings, named } = request;
  const kept = specialTimeouts(layoutOf(before, serviceNamed(before, name)).own);
  const fresh: Fresh = (id, program) => {
    const nodes = surveyed.find((one) => isSameProgram(one.program, program))?.nodes ?? [];
    const define = (timeouts: Timeouts): Primitive => {
      const bare = { ...settings, ...timeouts, check: undefined, standbyCheck: undefined, standbyFiles: undefined };
      return primitiveFrom(definitionOf(name, bare, { program, nodes }).split('\n')[0] ?? '', id);
    };
    // A new program has the time of its predecessors, unless its unit asks for more.
    const asked = specialTimeouts([define({ startTimeoutMs: undefined, stopTimeoutMs: undefined })]);
    const timeout = (key: keyof Timeouts): number | undefined => {
      if (named.has(key)) return settings[key];
      return kept[key] !== undefined && kept[key] > (asked[key] ?? 0) ? kept[key] : undefined;
    };
    return define({ startTimeoutMs: timeout('startTimeoutMs'), stopTimeoutMs: timeout('stopTimeoutMs') });
  };
  const steps: readonly (readonly [boolean, (configuration: Configuration) => Configuration])[] = [
    [named.has('programs'), (one) => withPrograms(one, name, settings.programs, fresh)],
    [named.has('addresses'), (one) => withAddresses(one, name, settings)],
    [named.has('needs'), (one) => withNeeds(one, name, settings.needs)],
    [
      named.has('hasNoData') || named.has('hasLocalData') || named.has('hasSharedData'),
      (one) => withDataMounts(one, request, surveyed),
    ],
    [true, (one) => withValues(one, request, fresh)],
  ];
  return steps.reduce((configuration, [applies, step]) => (applies ? step(configuration) : configuration), before);
}

/** A program that is replaced keeps its primitive, with its ID, its monitors and its constraints. */
function withPrograms(
  configuration: Configuration,
  name: string,
  wanted: readonly Program[],
  fresh: Fresh,
): Configuration {
  const { own, main } = layoutOf(configuration, serviceNamed(configuration, name));
  const current = own.filter((one) => programOf(one) !== undefined);
  if (current.length === 0)
    throw refused(
      `${name} does not run a unit, a command or a Compose project; change it with: systole configure edit`,
    );
  if (
    current.length === wanted.length &&
    wanted.every((one, at) => current[at] && isSameProgram(programOf(current[at]), one))
  )
    return configuration;
  const spare = current.filter((one) => !wanted.some((program) => isSameProgram(programOf(one), program)));
  return edited(configuration, (draft) => {
    const ids = wanted.map((program) => {
      const kept = current.find((one) => isSameProgram(programOf(one), program));
      if (kept !== undefined) return kept.id;
      const old = spare.shift();
      const id = old?.id ?? freeId(draft, `${name}-server`);
      if (old === undefined) putPrimitive(draft, fresh(id, program));
      else replaceProgram(draft, old, fresh(id, program));
      return id;
    });
    const isProgram = (id: string): boolean => current.some((one) => one.id === id);
    changeMembers(draft, name, (members) => {
      const slots = members.filter(isProgram);
      const filled = members.flatMap((id) => {
        const slot = slots.indexOf(id);
        return slot < 0 ? id : ids.slice(slot, slot === slots.length - 1 ? undefined : slot + 1);
      });
      return [...filled, ...spare.map(({ id }) => id)];
    });
    // The check can pass only when all programs have started.
    const last = ids.at(-1) ?? '';
    if (main !== undefined && main.id !== last)
      for (const meta of ['health-check', 'health-check-timeout', 'health-check-tolerance']) {
        if (metaOf(main, meta) === undefined) continue;
        assign(draft, last, 'meta', meta, metaOf(main, meta));
        assign(draft, main.id, 'meta', meta, undefined);
      }
    draft.remove(spare.map(({ id }) => id));
  });
}

/** The new program's files take the place of the old unit's file. The others may be the operator's, so they stay. */
function replaceUnitFile(draft: Draft, old: Primitive, unit: string, fresh: Primitive): void {
  const [before = [], added = []] = [old, fresh].map((one) => metaOf(one, 'standby-files')?.split(' '));
  const kept = before.filter((path) => !path.endsWith(`/${unit}`));
  if (kept.length < before.length)
    assign(draft, old.id, 'meta', 'standby-files', [...new Set([...added, ...kept])].join(' ') || undefined);
}

/** The default standby checks describe the previous program, so they change with it. */
function replaceProgram(draft: Draft, old: Primitive, fresh: Primitive): void {
  const [before, after] = [programOf(old), programOf(fresh)];
  const parameter = after?.kind === 'compose' ? 'directory' : 'command';
  if (before?.kind === after?.kind && after?.kind !== 'unit')
    assign(draft, old.id, 'parameters', parameter, after?.value);
  else putPrimitive(draft, { ...old, ...defined({ agent: fresh.agent }), parameters: fresh.parameters });
  // Another command or project has no timeouts of its own.
  if (before?.kind !== after?.kind || after?.kind === 'unit')
    for (const action of ['start', 'stop'] as const) setTimeoutOf(draft, old.id, action, fresh);
  if (before?.kind !== after?.kind)
    assign(draft, old.id, 'meta', 'prevent-external-start', metaOf(fresh, 'prevent-external-start'));
  const known = before && knownChecks(before);
  if (known !== undefined && metaOf(old, 'standby-files') === known.files)
    assign(draft, old.id, 'meta', 'standby-files', metaOf(fresh, 'standby-files'));
  else if (before?.kind === 'unit') replaceUnitFile(draft, old, before.value, fresh);
  const excluded = [old, fresh].flatMap((one) => metaOf(one, 'standby-files-exclude') ?? []);
  if (metaOf(fresh, 'standby-files-exclude') !== undefined)
    assign(draft, old.id, 'meta', 'standby-files-exclude', [...new Set(excluded)].join(' '));
  if (hasDefaultCheck(old)) assign(draft, old.id, 'meta', 'standby-check', metaOf(fresh, 'standby-check'));
}

function hasDefaultCheck(primitive: Primitive): boolean {
  const [check, program] = [metaOf(primitive, 'standby-check'), programOf(primitive)];
  if (check === undefined || program === undefined) return false;
  return check === knownChecks(program)?.check || check.startsWith('$SYSTOLE_AGENTS/compose/compose check ');
}

/** Only the programs get the attribute, because an earlier member of their group may mount the file system. */
function withDataMounts(
  configuration: Configuration,
  { name, settings }: ServiceRequest,
  surveyed: readonly SurveyedProgram[],
): Configuration {
  const service = serviceNamed(configuration, name);
  const isRepeated = declaredStorage(settings) === declaredStorage(readSettings(configuration, service));
  return edited(configuration, (draft) => {
    for (const primitive of layoutOf(configuration, service).own) {
      const nodes = surveyed.find(({ program }) => isSameProgram(programOf(primitive), program))?.nodes ?? [];
      // A repeated command must not forget a mount that is missing at the moment.
      const kept = isRepeated ? metaOf(primitive, 'data-mounts') : undefined;
      assign(draft, primitive.id, 'meta', 'data-mounts', kept ?? dataMountsOf(settings, nodes));
    }
  });
}

function withValues(
  configuration: Configuration,
  { name, settings, named }: ServiceRequest,
  fresh: Fresh,
): Configuration {
  const service = serviceNamed(configuration, name);
  const { own, main, addresses, containers } = layoutOf(configuration, service);
  const current = readSettings(configuration, service);
  const isChanged = (setting: Setting): boolean =>
    named.has(setting) && (settings[setting] || undefined) !== current[setting];
  return edited(configuration, (draft) => {
    const storage = declaredStorage(settings);
    if (isChanged('hasNoData') || isChanged('hasLocalData') || isChanged('hasSharedData')) {
      for (const id of service.ids) assign(draft, id, 'meta', 'data-storage', id === name ? storage : undefined);
      if (storage !== undefined) assignDataNode(draft, service.ids, { service: name, node: settings.dataNode });
    } else if (isChanged('dataNode')) assignDataNode(draft, service.ids, { service: name, node: settings.dataNode });
    if (isChanged('fastFailoverMs')) {
      const { fastFailoverMs: ms } = settings;
      assign(draft, name, 'meta', 'fast-failover', ms === undefined ? undefined : `${ms}ms`);
    }
    if (named.has('nic')) for (const { id } of addresses) assign(draft, id, 'parameters', 'nic', settings.nic);
    for (const primitive of own) {
      const { id } = primitive;
      // Any other agent gets the timeouts of a unit.
      const program = programOf(primitive) ?? { kind: 'unit', value: id };
      const wanted = fresh(id, program);
      if (named.has('startTimeoutMs')) setTimeoutOf(draft, id, 'start', wanted);
      if (named.has('stopTimeoutMs')) setTimeoutOf(draft, id, 'stop', wanted);
      for (const [setting, parameter] of program.kind === 'command' ? Object.entries(parameters) : [])
        if (named.has(setting as Setting) && !isSameValue(setting as Setting, current, settings))
          assign(draft, id, 'parameters', parameter, parameterOf(wanted, parameter));
      if (program.kind !== 'compose' || !isChanged('engine')) continue;
      assign(draft, id, 'parameters', 'engine', settings.engine);
      if (hasDefaultCheck(primitive)) assign(draft, id, 'meta', 'standby-check', metaOf(wanted, 'standby-check'));
    }
    for (const [setting, meta] of Object.entries(checks) as [keyof typeof checks, string][]) {
      if (!isChanged(setting)) continue;
      const holder = main ?? addresses.at(-1);
      // The other programs may have health checks of their own.
      for (const { id } of [...(meta.startsWith('health-check') ? [] : own), ...containers])
        if (id !== holder?.id) assign(draft, id, 'meta', meta, undefined);
      if (holder !== undefined) assign(draft, holder.id, 'meta', meta, settings[setting] || undefined);
    }
  });
}

/** A parameter that only has another spelling or order would restart the service for nothing. */
const isSameValue = (setting: Setting, a: Settings, b: Settings): boolean =>
  setting === 'environment'
    ? a.environment.toSorted().join('\n') === b.environment.toSorted().join('\n')
    : setting === 'isForking' && a.isForking === b.isForking;

function setTimeoutOf(draft: Draft, id: string, action: 'start' | 'stop', wanted: Primitive): void {
  const item = draft.need(id);
  const model = wanted.operations.list.find(({ name }) => name === action);
  if (item.kind !== 'primitive' || model === undefined || timeoutOf(item.value, action) === timeoutOf(wanted, action))
    return;
  const { operations } = item.value;
  const list = operations.list.some(({ name }) => name === action)
    ? operations.list.map((one) => (one.name === action ? { ...one, ...defined({ timeout: model.timeout }) } : one))
    : [...operations.list, model];
  putPrimitive(draft, { ...item.value, operations: { ...operations, list } });
}
