/** What a draft would change, what the cluster would do about it, and which traps it brings: shown before anything is done. */
import type { Draft, Finding, Plan, PlanStep } from '@systole/api';
import {
  type AclUser,
  type AgentName,
  allPrimitives,
  type Change,
  type Cib,
  type Configuration,
  diff,
  readableCib,
  withClusterFacts,
} from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { type Change as PlannedChange, explain, inject, readClusterState, schedule, summarize } from '@systole/pe';
import { type AgentDescription, formatAgentName } from '@systole/ra';
import { admitChange } from '../admission/admit-change.ts';
import { refusalOf } from '../admission/refusal.ts';
import { diffItems } from '../decision/diff.ts';
import { changeText, isDisturbing, plannedChanges, type Present } from '../decision/plan.ts';
import { commandOf, effectOf } from '@systole/language/edits/cures';
import { finishOf } from '@systole/language/edits/finish';
import { editByLines, type LineFacts } from '@systole/language/edits/line';
import { beyondOperating } from '@systole/language/edits/operating';
import { fromConfiguration, type Item, keyOf, toConfiguration } from '@systole/language/items';
import { mapSets } from '@systole/language/walk';
import { hidden, secretsIn, withoutSecrets } from '@systole/language/redaction';
import { addedFindings } from '../lint/finding.ts';
import { type LintFacts, newFindings } from '../lint/lint.ts';
import type { AgentLookup } from '../lint/parameters.ts';
import { lintTimeouts } from '../lint/timeouts.ts';
import { baseOf } from '../troubles/names.ts';
import type { AgentCatalog } from './agent-forms.ts';

export interface PlanInput {
  readonly cib: Cib;
  readonly present: Present;
  readonly facts: LintFacts;
  /** Of the epoch that an `undo` names. */
  readonly earlier?: Configuration;
  /** Absent: no agent is asked about its parameters. */
  readonly agents?: AgentCatalog;
  /** Who asks, where his roles hide a part of the configuration. */
  readonly reader?: AclUser;
}

export interface DraftPlan {
  readonly plan: Omit<Plan, 'shown' | 'refusal'>;
  /** Two plans with the same text disturb the same, and change the same. */
  readonly sameness: string;
  /** Absent: the configuration stays. */
  readonly change?: Change;
  /** Why admission control would refuse the change. */
  readonly refusal?: string;
  /** The first thing that is more than operating what is configured. */
  readonly beyondOperating?: string;
}

/** @throws SystoleError, LanguageProblem or LanguageProblems where the draft is wrong. */
export function planDraft(draft: Draft, input: PlanInput): DraftPlan {
  const { cib, present, facts, agents, reader } = input;
  const known = lineFacts(cib, present);
  const after = afterDraft(draft, input, known);
  const { configuration } = after;
  const admission = admitChange(
    cib,
    { ...cib, configuration },
    { now: present.now, ...(agents === undefined ? {} : { agents: lookUpIn(agents) }) },
  );
  const refusal = refusalOf(admission);
  // The policy engine is never asked about an invalid configuration. Missing parameters are shown in the form instead.
  if (refusal !== undefined && admission.errors.some(({ parameter }) => parameter === undefined))
    throw new SystoleError(refusal.code, refusal.message, { details: refusal.details });
  const secrets = [...secretsIn(cib.configuration), ...secretsIn(configuration)];
  const readable = (whole: Configuration): Configuration =>
    reader === undefined
      ? whole
      : readableCib({ ...cib, configuration: whole }, reader, cib.configuration.acls).configuration;
  const [seen, seenAfter] = [readable(cib.configuration), readable(configuration)];
  const differenceTo = (other: Configuration): string =>
    withoutSecrets(diffItems(fromConfiguration(seen), fromConfiguration(other)), secrets);
  const difference = differenceTo(seenAfter);
  const steps = stepsOf(cib, after, present, isRestart(draft));
  const change = configuration === cib.configuration ? undefined : diff(cib, { ...cib, configuration });
  const beyond = beyondOperating(cib.configuration, configuration);
  const { adminEpoch, epoch, updates } = cib.version;
  const name = harmed(draft, cib, configuration, present);
  return {
    plan: {
      base: `${adminEpoch}.${epoch}.${updates}`,
      difference,
      command: withoutSecrets(commandOf(draft), secrets),
      ...('act' in draft ? { effect: effectOf(draft) } : {}),
      asks: name === undefined ? 'yes' : 'name',
      ...(name === undefined ? {} : { name }),
      findings: [
        ...admission.errors,
        ...admission.warnings,
        ...(agents === undefined || beyond === undefined ? [] : timeoutFindings(seen, seenAfter, agents)),
        ...newFindings(cib.configuration, configuration, present.now, { ...facts, timeZone: present.timeZone }),
      ].map((finding) => ({ ...finding, text: withoutSecrets(finding.text, secrets) })),
      steps,
      ...finishOf(draft, known.placesOf),
    },
    sameness: JSON.stringify([
      draft,
      // What ends a while from now ends later with each plan, and is the same.
      isDated(difference)
        ? differenceTo(readable(afterDraft(draft, input, { ...known, now: 0 }).configuration))
        : difference,
      steps.filter(({ disturbs, isAnyway }) => disturbs && !isAnyway).map(({ text }) => text),
    ]),
    ...(change === undefined || change.edits.length === 0 ? {} : { change }),
    ...(admission.errors[0] === undefined ? {} : { refusal: admission.errors[0].text }),
    ...(beyond === undefined ? {} : { beyondOperating: beyond }),
  };
}

const lookUpIn =
  (agents: AgentCatalog): AgentLookup =>
  (agent) => {
    const name = formatAgentName(agent);
    if (agent.class !== 'ocf' && agent.class !== 'stonith') return { type: 'failed', reason: 'it takes no parameters' };
    if (!agents.names().includes(name)) return { type: 'absent', installed: agents.names };
    const found = agents.describe(name);
    return found.ok ? { type: 'described', description: found.value } : { type: 'failed', reason: found.error };
  };

/** Timeouts of changed resources that are shorter than their agents advise. */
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

/** It stops only what it starts again. */
const isRestart = (draft: Draft): boolean =>
  'lines' in draft && draft.lines.every((line) => /^\s*resource\s+restart\s/.test(line));

/** The CIB as it would be with the draft. What its lines want for a while begins at the `now` of `known`. */
function afterDraft(draft: Draft, { cib, present, earlier }: PlanInput, known: LineFacts): Cib {
  if ('undo' in draft) return earlier === undefined ? cib : { ...cib, configuration: earlier };
  if ('lines' in draft) {
    const edited = editByLines(cib.configuration, draft.lines, known).finish();
    return { ...cib, configuration: withKnownSecrets(cib.configuration, edited) };
  }
  if ('whatIf' in draft) return injected(cib, draft.whatIf, present);
  switch (draft.act) {
    case 'fence':
      return draft.action === 'on' ? cib : injected(cib, { nodesFailed: [draft.node] }, present);
    case 'confirmDown':
      return injected(cib, { nodesDown: [draft.node] }, present);
    case 'cleanUp':
      return withoutFailures(cib, draft.resource, draft.node);
    default:
      return cib;
  }
}

function injected(cib: Cib, injections: Parameters<typeof inject>[1], { now }: Present): Cib {
  const result = inject(cib, injections, now);
  if (result.ok) return result.value;
  throw new SystoleError('notFound', result.error.join('; '));
}

/** As a clean-up leaves it: failures are forgotten, and with them what they forbid. */
function withoutFailures(cib: Cib, resource: string, node: string | undefined): Cib {
  const isOf = (name: string): boolean => name === resource || name.replace(/:\d+$/, '') === resource;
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

/** The CIB is read once, and only where a line asks for what is in it. */
function lineFacts(cib: Cib, present: Present): LineFacts {
  let state: ReturnType<typeof readClusterState> | undefined;
  const read = (): ReturnType<typeof readClusterState> => (state ??= readClusterState(cib, present.now, present));
  return {
    now: present.now,
    nodes: () => read().nodes.map(({ name }) => name),
    stopMs: (resource) => durationsIn(cib)(resource, 'stop'),
    placesOf: (resource) => {
      const found = read().instances.filter((instance) => {
        for (let at: typeof instance | undefined = instance; at !== undefined; at = at.parent)
          if (at.configId === resource) return instance.kind === 'primitive' && instance.role !== 'Unpromoted';
        return false;
      });
      return [...new Set(found.flatMap(({ activeNodes }) => activeNodes.map(({ name }) => name)))];
    },
  };
}

/** How long the last operation of a kind took anywhere. */
function durationsIn({ status }: Cib): (resource: string, operation: string) => number | undefined {
  const histories = Map.groupBy(
    status.nodes.flatMap(({ history }) => history),
    ({ id }) => baseOf(id),
  );
  return (resource, operation) =>
    histories
      .get(resource)
      ?.flatMap(({ operations }) => operations.filter((record) => record.operation === operation))
      .toSorted((a, b) => (a.lastChange ?? 0) - (b.lastChange ?? 0))
      .at(-1)?.execMs;
}

/** Each explanation searches the whole decision, and nobody opens more. */
const explainedMax = 50;

function stepsOf(before: Cib, after: Cib, present: Present, isRestart: boolean): readonly PlanStep[] {
  const anyway = new Set(plannedChanges(before, present).map((change) => changeText(change, before)));
  const lastTook = durationsIn(after);
  let explained = 0;
  const decision = schedule(withClusterFacts(after), { ...present, explains: true });
  return summarize(decision).map((planned): PlanStep => {
    const change = isRestart ? asRestart(planned) : planned;
    const text = changeText(change, after);
    const resource = (change.rsc ?? '').replace(/:\d+$/, '');
    const isAway = ['move', 'restart', 'recover'].includes(change.change);
    const why =
      isRestart || anyway.has(text) || explained++ >= explainedMax
        ? undefined
        : explain(decision, change.rsc ?? '', change.from ?? change.to)?.instances;
    const took = ['stop', 'start'].flatMap((operation) => lastTook(resource, operation) ?? []);
    return {
      text,
      ...(why === undefined
        ? {}
        : {
            why: why.flatMap(({ sentence, nodes }) => [
              ...nodes.filter(({ isChosen }) => !isChosen).map((left) => `${left.node}: ${left.sentence}`),
              sentence,
            ]),
          }),
      disturbs: isDisturbing(change),
      isAnyway: anyway.has(text),
      ...(isAway && took.length > 0 ? { outageMs: took.reduce((sum, ms) => sum + ms, 0) } : {}),
      ...(resource === '' ? {} : { resource }),
      ...(change.from === undefined ? {} : { from: change.from }),
      ...(change.to === undefined ? {} : { to: change.to }),
    };
  });
}

/** Why it is stopped for a moment is the restart itself. */
function asRestart({ reason: _reason, ...change }: PlannedChange): PlannedChange {
  return change.change === 'stop' && change.from !== undefined
    ? { ...change, change: 'restart', to: change.from }
    : change;
}

/** What has to be typed, where harm may come of it: a node that is fenced or taken for off, a thing that runs and would be gone. */
function harmed(draft: Draft, cib: Cib, after: Configuration, { now, timeZone }: Present): string | undefined {
  if ('act' in draft) {
    if (draft.act === 'confirmDown') return draft.node;
    return draft.act === 'fence' && draft.action !== 'on' ? draft.node : undefined;
  }
  if (after === cib.configuration) return undefined;
  const left = new Set(fromConfiguration(after).map(({ id }) => id));
  const gone = fromConfiguration(cib.configuration).filter(({ id, kind }) => kind === 'primitive' && !left.has(id));
  if (gone.length === 0) return undefined;
  const { instances } = readClusterState(cib, now, { timeZone });
  return gone.find(({ id }) => instances.some((one) => one.configId === id && one.activeNodes.length > 0))?.id;
}

/** `******` stands for the value that this parameter has now: who edits a text was shown no other. */
function withKnownSecrets(before: Configuration, after: Configuration): Configuration {
  if (!JSON.stringify(after).includes(hidden)) return after;
  const secrets = secretsIn(before);
  const known = new Map(fromConfiguration(before).map((item) => [keyOf(item.kind, item.id), valuesOf(item)]));
  const items = fromConfiguration(after).map((item) =>
    mapSets(item, (set, kind, owner) => ({
      ...set,
      pairs: set.pairs.map((pair) => {
        if (pair.value?.includes(hidden) !== true) return pair;
        const value = known.get(keyOf(item.kind, item.id))?.get(`${kind} ${owner} ${pair.name}`);
        if (value !== undefined && [hidden, value, withoutSecrets(value, secrets)].includes(pair.value))
          return { ...pair, value };
        if (value !== undefined)
          throw new SystoleError(
            'invalid',
            `a part of ${pair.name ?? 'a value'} of ${item.id} is hidden: write all of it, without ${hidden}`,
          );
        throw new SystoleError(
          'invalid',
          `${item.id} has no ${pair.name ?? 'value'} yet that ${hidden} could stand for`,
        );
      }),
    })),
  );
  const restored = toConfiguration(items, after);
  const count = (configuration: Configuration): number => JSON.stringify(configuration).split(hidden).length;
  if (count(restored) > count(before))
    throw new SystoleError('invalid', `${hidden} can only stand for the value of a parameter: write out what it hides`);
  return restored;
}

function valuesOf(item: Item): ReadonlyMap<string, string> {
  const values = new Map<string, string>();
  mapSets(item, (set, kind, owner) => {
    for (const { name, value } of set.pairs) if (value !== undefined) values.set(`${kind} ${owner} ${name}`, value);
    return set;
  });
  return values;
}
