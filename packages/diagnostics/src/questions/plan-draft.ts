/** Previews a change from the console: the configuration diff, the resulting cluster actions and any new findings. */
import { admitChange } from '@systole/admission/admit-change';
import { addedFindings } from '@systole/admission/lint/finding';
import { type LintFacts, newFindings } from '@systole/admission/lint/lint';
import type { AgentLookup } from '@systole/admission/lint/parameters';
import { lintTimeouts } from '@systole/admission/lint/timeouts';
import { refusalOf } from '@systole/admission/refusal';
import type { Draft, Finding, Plan } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import {
  type AclUser,
  type AgentName,
  allPrimitives,
  applyChange,
  type Change,
  type Cib,
  type Configuration,
  configuredNames,
  diff,
  maskSecrets,
  pendingOperations,
  policyInput,
  readableCib,
  resourceIdOf,
  isSwitchoverTarget,
} from '@systole/cib';
import { defined, sh, SystoleError } from '@systole/kernel';
import { type CleanUpTarget, cleanUpTargets } from '@systole/language/edits/clean-up';
import { editByLines } from '@systole/language/edits/line';
import { placesOf } from '@systole/language/edits/move';
import { beyondOperating } from '@systole/language/edits/operating';
import {
  type AttributeUpdate,
  factsOf,
  type OperationStatus,
  withAttributeUpdate,
} from '@systole/language/edits/operation';
import { commandOf, effectOf } from '@systole/language/edits/remedies';
import { fromConfiguration } from '@systole/language/model/items';
import { printItems } from '@systole/language/print/print';
import { readText } from '@systole/language/text/words';
import { inject, readClusterState } from '@systole/pe';
import { type AgentDescription, formatAgentName } from '@systole/ra';
import { diffItems } from '../decision/diff.ts';
import type { Present } from '../decision/plan.ts';
import { stepsOf } from '../decision/steps.ts';
import { settled } from '../decision/stranded-services.ts';
import { type Replica, soleCopiesLost } from '../findings/replicas.ts';
import { catchUpTimeoutMs, describeWait } from '../findings/switchover.ts';
import { forecastOf } from '../outcome/forecast.ts';
import type { Forecast } from '../outcome/verdict.ts';
import type { AgentCatalog } from './agent-forms.ts';
import { awaitedStandby } from './awaited-standby.ts';
import { refusalOfBrokenPromotion, rowsIn } from './broken-promotions.ts';
import { keepingSecrets, maskedLine, replacedIn } from './draft-secrets.ts';

export interface PlanInput {
  readonly cib: Cib;
  readonly present: Present;
  readonly facts: LintFacts;
  readonly status: OperationStatus;
  /** The configuration that `undo` or `revert` would restore, or the `base` of lines. */
  readonly earlier?: Configuration;
  /** If absent, parameters are not checked against agent metadata. */
  readonly agents?: AgentCatalog;
  /** The caller, if ACL roles hide part of the configuration from them. */
  readonly reader?: AclUser;
  /** Whether a switchover may wait for its target to catch up. */
  readonly mayWait?: boolean;
}

export interface DraftPlan {
  readonly plan: Omit<Plan, 'shown' | 'refusal'>;
  /** A fingerprint: plans with the same value make the same change and interrupt the same resources. It contains secrets. */
  readonly sameness: string;
  /** Absent if the configuration does not change. */
  readonly change?: Change;
  readonly attributes: readonly AttributeUpdate[];
  /** Absent unless the draft is a change of the CIB. */
  readonly forecast?: Forecast;
  /** Why the change is refused. */
  readonly refusal?: string;
  /** The first part of the change that needs the `configure` permission instead of `operate`. */
  readonly beyondOperating?: string;
  /** Whether the draft contains a secret. Its plan shows whether that equals the stored one. */
  readonly entersSecret?: boolean;
  /** The standby that has to catch up first. The plan assumes that it has, so it must be made again before it is applied. */
  readonly awaited?: Replica;
}

/** @throws SystoleError, LanguageProblem or LanguageProblems if the draft is invalid. */
export function planDraft(draft: Draft, input: PlanInput): DraftPlan {
  const { cib, present, facts, agents, reader } = input;
  const { after, attributes } = outcomeOf(draft, input, present.now);
  const { configuration } = after;
  const admission = admitChange(
    cib,
    { ...cib, configuration },
    {
      now: present.now,
      source: { origin: { type: 'other' } },
      ...(agents === undefined ? {} : { agents: lookUpIn(agents) }),
      ...(agents?.validator === undefined ? {} : { validate: agents.validator() }),
    },
  );
  const refusal = refusalOf(admission);
  // Never run the policy engine on an invalid configuration. Missing and rejected parameters are shown in the form instead.
  if (refusal !== undefined && admission.errors.some(({ parameter }) => parameter === undefined))
    throw new SystoleError(refusal.code, refusal.message, { details: refusal.details });
  const waiting = input.mayWait === true && 'lines' in draft ? awaitedStandby(cib, after, present) : undefined;
  if (waiting !== undefined)
    return withWait(planDraft(draft, { ...input, cib: waiting.caughtUp, mayWait: false }), waiting.standby);
  const readable = (whole: Configuration): Configuration =>
    reader === undefined
      ? whole
      : readableCib({ ...cib, configuration: whole }, reader, cib.configuration.acls).configuration;
  const [seen, seenAfter] = [readable(cib.configuration), readable(configuration)];
  const differenceTo = (other: Configuration): string => diffItems(fromConfiguration(seen), fromConfiguration(other));
  const difference = differenceTo(seenAfter);
  const { steps, caveats } = stepsOf(cib, after, present, {
    isRestart: isRestart(draft),
    fenced: 'act' in draft && draft.act === 'fence' ? draft : undefined,
    cleaned: cleanUpsOf(draft, input).flatMap(({ resource }) => (resource === undefined ? [] : resourceIdOf(resource))),
  });
  const change = configuration === cib.configuration ? undefined : diff(cib, { ...cib, configuration });
  const beyond = beyondOperating(cib.configuration, configuration);
  const { adminEpoch, epoch, updates } = cib.version;
  const forecast =
    'lines' in draft || 'undo' in draft || 'revert' in draft ? forecastOf(cib, after, present) : undefined;
  const stops = forecast?.stops ?? [];
  const runs = forecast?.runs ?? [];
  const name = harmed(draft, cib, configuration, present) ?? (stops.length + runs.length === 0 ? undefined : 'stop');
  return {
    plan: {
      base: `${adminEpoch}.${epoch}.${updates}`,
      difference,
      command: commandOf(
        'lines' in draft ? { lines: equivalentLines(draft.lines, input, seenAfter).map(maskedLine) } : draft,
        configuredNames(cib.configuration),
      ),
      ...('act' in draft ? { effect: effectOf(draft) } : {}),
      asks: name === undefined ? 'yes' : 'name',
      ...defined({ name }),
      findings: [
        ...admission.errors,
        ...admission.warnings,
        ...stops.map((id): Finding => ({
          level: 'warning',
          id,
          text: `this would stop ${namesIn(input.status).of(id)}`,
          advice: 'apply it only if you accept the outage',
        })),
        ...runs.map(({ text }): Finding => ({
          level: 'warning',
          text: `this would interrupt ${text}`,
          advice: 'wait until it has ended',
        })),
        ...(forecast?.obstacles ?? []).map((text): Finding => ({ level: 'warning', text, advice: '' })),
        ...(agents === undefined || beyond === undefined ? [] : timeoutFindings(seen, seenAfter, agents)),
        ...(reader === undefined && steps.length > 0 ? soleCopyWarnings(cib, after, present) : []),
        ...newFindings(cib.configuration, configuration, present.now, { ...facts, timeZone: present.timeZone }),
      ],
      steps,
      ...(caveats.length > 0 && { caveats }),
      ...temporaryOf(cib.configuration, configuration, input.status),
    },
    sameness: JSON.stringify([
      draft,
      attributes,
      // The diff does not show that another user has replaced the same secret in the meantime.
      replacedIn(cib.configuration, configuration),
      stops,
      // An expiry relative to now differs between otherwise identical plans, so compute it from a fixed time.
      isDated(difference) ? differenceTo(readable(outcomeOf(draft, input, 0).after.configuration)) : difference,
      steps.filter(({ disturbs, isAnyway }) => disturbs && !isAnyway).map(({ text }) => text),
    ]),
    attributes,
    entersSecret: 'lines' in draft && draft.lines.some((line) => maskedLine(line) !== line),
    ...(change === undefined || change.edits.length === 0 ? {} : { change }),
    ...defined({ refusal: admission.errors[0]?.text ?? refusalOfBrokenPromotion(cib, after, present) }),
    ...defined({ beyondOperating: beyond, forecast }),
  };
}

function withWait({ plan, ...rest }: DraftPlan, awaited: Replica): DraftPlan {
  const text = `this first waits up to ${catchUpTimeoutMs / 1000} s, because ${describeWait(awaited)}`;
  const finding: Finding = { level: 'warning', id: awaited.resource, text, advice: '' };
  return { ...rest, plan: { ...plan, findings: [finding, ...plan.findings] }, awaited };
}

function soleCopyWarnings(before: Cib, after: Cib, present: Present): readonly Finding[] {
  const rows = rowsIn(before, present);
  const isAtRisk = rows.some(({ replication }) => !isSwitchoverTarget(replication));
  return (isAtRisk ? soleCopiesLost(rows, rowsIn(settled(after, present), present)) : []).map(({ resource, text }) => ({
    level: 'warning',
    id: resource,
    text,
    advice: 'wait until a replica is in sync',
  }));
}

export const lookUpIn =
  (agents: AgentCatalog): AgentLookup =>
  (agent) => {
    const name = formatAgentName(agent);
    if (agent.class !== 'ocf' && agent.class !== 'stonith') return { type: 'failed', reason: 'it takes no parameters' };
    if (!agents.names().includes(name)) return { type: 'absent', installed: agents.names };
    const found = agents.describe(name);
    return found.ok ? { type: 'described', description: found.value } : { type: 'failed', reason: found.error };
  };

/** Finds timeouts of changed resources that are shorter than their agents recommend. */
function timeoutFindings(before: Configuration, after: Configuration, agents: AgentCatalog): readonly Finding[] {
  const same = new Set(allPrimitives(before.resources).map((primitive) => JSON.stringify(primitive)));
  const changed = allPrimitives(after.resources).filter((primitive) => !same.has(JSON.stringify(primitive)));
  const names = new Set(changed.flatMap(({ agent }) => (agent?.class === 'ocf' ? [formatAgentName(agent)] : [])));
  const described = new Map([...names].map((name) => [name, agents.describe(name)]));
  const describe = (agent: AgentName): AgentDescription | undefined => {
    const found = described.get(formatAgentName(agent));
    return found?.ok === true ? found.value : undefined;
  };
  return addedFindings(lintTimeouts(before, describe), lintTimeouts(after, describe));
}

const isDated = (difference: string): boolean => /\d{4}-\d\d-\d\dT/.test(difference);

/** Whether the draft consists only of `resource restart` commands. */
const isRestart = (draft: Draft): boolean =>
  'lines' in draft && draft.lines.every((line) => /^\s*resource\s+restart\s/.test(line));

/** Whether the draft begins an operation that the cluster finishes and, for a move, how to move back. */
function temporaryOf(
  before: Configuration,
  after: Configuration,
  status: OperationStatus,
): Pick<Plan, 'isTemporary' | 'back'> {
  const earlier = new Set(pendingOperations(before).map((operation) => JSON.stringify(operation)));
  const [begun, other] = pendingOperations(after).filter((operation) => !earlier.has(JSON.stringify(operation)));
  if (begun === undefined) return {};
  const [id = ''] = begun.resources;
  const [from, ...more] = begun.kind === 'move' && other === undefined ? placesOf(status.resources, id) : [];
  if (from === undefined || more.length > 0) return { isTemporary: true };
  const target = after.constraints.find((one) => begun.ids.includes(one.id));
  const node = target?.kind === 'location' && (target.score ?? 0) > 0 ? target.node : undefined;
  const expected = node === undefined ? undefined : { resource: id, node };
  return { isTemporary: true, back: { lines: [sh`resource move ${id} ${from}`], ...defined({ expected }) } };
}

/** @throws SystoleError `conflict` if the draft would undo another move than its own. */
function needExpectedPlace({ expected }: Extract<Draft, { lines: unknown }>, status: OperationStatus): void {
  if (expected === undefined || placesOf(status.resources, expected.resource).includes(expected.node)) return;
  const name = namesIn(status).serviceOf(expected.resource);
  throw new SystoleError('conflict', `the move cannot be undone, because ${name} has left ${expected.node} since`);
}

/** Applies the draft. Durations in it start at `now`. */
function outcomeOf(
  draft: Draft,
  input: PlanInput,
  now: number,
): { readonly after: Cib; readonly attributes: readonly AttributeUpdate[] } {
  if (!('lines' in draft)) return { after: afterAction(draft, input), attributes: [] };
  const { cib, status, earlier } = input;
  needExpectedPlace(draft, status);
  const base = earlier === undefined ? cib : { ...cib, configuration: earlier };
  const { draft: edited, attributes } = editByLines(base, draft.lines, factsOf(status, now));
  const configuration = merged(cib, base, keepingSecrets(base.configuration, edited.finish()), draft.overwrites);
  return { after: attributes.reduce(withAttributeUpdate, { ...cib, configuration }), attributes };
}

/** Applies what the user has changed in `base` to the current configuration, as the shell commits an edit. */
function merged(cib: Cib, base: Cib, configuration: Configuration, overwrites = false): Configuration {
  if (base === cib) return configuration;
  const own = diff(base, { ...base, configuration });
  const applied = applyChange(overwrites ? withoutConflicts(cib, base, own) : cib, own);
  if (applied.ok) return applied.value.configuration;
  throw new SystoleError('conflict', 'someone else has changed the same settings since you began editing');
}

/** Of what others have changed since `base`, keeps everything that does not conflict with the user's `own` change. */
const withoutConflicts = (cib: Cib, base: Cib, own: Change): Cib =>
  diff(base, cib).edits.reduce((kept, edit) => {
    const next = applyChange(kept, { base: own.base, edits: [edit] });
    return next.ok && applyChange(next.value, own).ok ? next.value : kept;
  }, base);

/** A statement replaces the whole resource or constraint, so after a merge it must also have what others have changed. */
function equivalentLines(lines: readonly string[], { earlier }: PlanInput, after: Configuration): readonly string[] {
  if (earlier === undefined) return lines;
  const items = fromConfiguration(maskSecrets(after));
  return lines.map((line) => {
    const [level, keyword, id] = readText(line).statements[0]?.words.map(({ text }) => text) ?? [];
    const text = printItems(
      items.filter((item) => item.id === id),
      items,
    ).trimEnd();
    const statement = new RegExp(`^(?=${RegExp.escape(`${keyword} ${id} `)})`, 'm');
    return level === 'configure' && statement.test(text) ? text.replace(statement, 'configure ') : line;
  });
}

const cleanUpsOf = (draft: Draft, { status }: PlanInput): readonly CleanUpTarget[] =>
  'act' in draft && draft.act === 'cleanUp' ? cleanUpTargets(status.resources, draft) : [];

function afterAction(draft: Exclude<Draft, { lines: unknown }>, input: PlanInput): Cib {
  const { cib, present, earlier } = input;
  if ('undo' in draft || 'revert' in draft) return earlier === undefined ? cib : { ...cib, configuration: earlier };
  if ('whatIf' in draft) return injected(cib, draft.whatIf, present);
  switch (draft.act) {
    case 'fence':
      return draft.action === 'on' ? cib : injected(cib, { nodesFailed: [draft.node] }, present);
    case 'confirmDown':
      return injected(cib, { nodesDown: [draft.node] }, present);
    case 'cleanUp':
      return cleanUpsOf(draft, input).reduce(withoutFailures, cib);
    default:
      return cib;
  }
}

function injected(cib: Cib, injections: Parameters<typeof inject>[1], { now }: Present): Cib {
  const result = inject(cib, injections, now);
  if (result.ok) return result.value;
  throw new SystoleError('notFound', result.error.join('; '));
}

/** Simulates a cleanup: removes the resource's fail counts and failed operations. */
function withoutFailures(cib: Cib, { resource, node }: CleanUpTarget): Cib {
  const isOf = (name: string): boolean => name === resource || resourceIdOf(name) === resource;
  const nodes = cib.status.nodes.map((state) => {
    if (node !== undefined && state.name !== node) return state;
    return {
      ...state,
      transientAttributes: state.transientAttributes.map((set) => ({
        ...set,
        pairs: set.pairs.filter(({ name = '' }) => {
          const failed = /^(?:fail-count|last-failure)-(.+?)(?:#.*)?$/.exec(name)?.[1];
          return failed === undefined || !isOf(failed);
        }),
      })),
      history: state.history.map((one) =>
        isOf(one.id) ? { ...one, operations: one.operations.filter(({ id }) => !id.endsWith('_last_failure_0')) } : one,
      ),
    };
  });
  return { ...cib, status: { ...cib.status, nodes } };
}

/**
 * For a destructive action, returns the name that the user must type to confirm it: a node to be fenced or confirmed
 * down, or a running resource to be deleted.
 */
function harmed(draft: Draft, cib: Cib, after: Configuration, { now, timeZone }: Present): string | undefined {
  if ('act' in draft) {
    if (draft.act === 'confirmDown') return draft.node;
    return draft.act === 'fence' && draft.action !== 'on' ? draft.node : undefined;
  }
  if (after === cib.configuration) return undefined;
  const left = new Set(fromConfiguration(after).map(({ id }) => id));
  const removed = fromConfiguration(cib.configuration).filter(({ id, kind }) => kind === 'primitive' && !left.has(id));
  if (removed.length === 0) return undefined;
  const { instances } = readClusterState(policyInput(cib, 'recorded'), { now, timeZone });
  return removed.find(({ id }) => instances.some((one) => one.configId === id && one.activeNodes.length > 0))?.id;
}
