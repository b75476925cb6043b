/** The observation stage: reads a CIB into a `ClusterState`. It decides nothing about the future. */
import {
  type AttributeSet,
  evaluateRule,
  fencingFailures,
  isTicketHeld,
  type PolicyInput,
  references,
  type ResourceHistory,
  type Rule,
  type RuleContext,
} from '@systole/cib';
import { defined } from '@systole/kernel';
import type { ReadContext } from '../configuration/context.ts';
import { lacksFencing, readOptions } from '../configuration/options.ts';
import { readDefinitions } from '../configuration/resources.ts';
import { reportUnsupported } from '../configuration/unsupported-connections.ts';
import { wholeNumber } from '../configuration/values.ts';
import type {
  ClusterState,
  FailedOperation,
  Message,
  Node,
  PrimitiveInstance,
  Recheck,
  Ticket,
} from './cluster-state.ts';
import { takeoverTimes } from './hot-standby.ts';
import { InstanceBuilder } from './instances.ts';
import { linkInstances } from './links.ts';
import { readNodes } from './nodes.ts';
import { numberingOrder } from './numbering.ts';
import { ObservedResources } from './observed-resources.ts';
import type { Observer, Setting } from './observer.ts';
import { isTroubled } from './primitive-state.ts';
import { isSameOperation } from './records.ts';
import { survey } from './survey.ts';
import { verdictTimeouts } from './verdicts.ts';

export interface ReadOptions {
  /** Milliseconds since the Unix epoch. */
  readonly now: number;
  /** For dates in rules that have no offset. */
  readonly timeZone: string;
  /** The CIB comes from a report in which secrets may have been replaced. */
  readonly mayBeMasked?: boolean;
}

export function readClusterState(
  cib: PolicyInput,
  { now: nowMs, timeZone, mayBeMasked = false }: ReadOptions,
): ClusterState {
  const now = Math.floor(nowMs / 1000);
  const messages: Message[] = [];
  let recheck: Recheck | undefined;
  const recheckAt = (at: number, reason: string): void => {
    if (at > now && at < (recheck?.at ?? Infinity)) recheck = { at, reason };
  };
  const ruleContext: RuleContext = { now, references: references(cib.configuration), timeZone };
  const watched: RuleContext = { noteChange: (at) => recheckAt(at, 'a rule changes its outcome'), ...ruleContext };
  const options = readOptions(cib, watched);
  const reportError = (text: string): void => void messages.push({ level: 'error', text });
  const context: ReadContext = { cib, options, ruleContext: watched, reportError };

  const definitions = readDefinitions(context);
  const hasQuorum = cib.header.hasQuorum === true;
  const setting: Setting = {
    now,
    hasQuorum,
    recheckAt,
    observedResources: new ObservedResources(context, definitions),
    ...context,
  };
  const observer = observerOf(setting, mayBeMasked);
  const { nodes, nodeByName } = observer;
  survey(observer);
  const surveyed = numberingOrder(observer);
  const builder = new InstanceBuilder(observer, surveyed);
  const configured = definitions.map((definition) => builder.build(definition));
  const removed = setting.observedResources.removed.flatMap((observed) => builder.removed(observed, configured));
  const index = linkInstances(observer, [...configured, ...removed]);

  watchDeferredRules(context, index.primitives);
  for (const at of [...takeoverTimes(index), ...verdictTimeouts(index)])
    if (at < Infinity) recheckAt(at, 'a hot standby instance may take over');
  reportUnsupported(context);
  if (lacksFencing(options) && index.primitives.some(needsFencing))
    reportError(
      'fencing is enabled, but no fence device is configured: only stateless resources will be started or stopped',
    );
  return {
    cib,
    now,
    nowMs,
    ruleContext,
    options,
    hasQuorum,
    nodes,
    nodeByName,
    nodeById: new Map(nodes.map((node) => [node.id, node])),
    roots: [...configured.sort((a, b) => b.priority - a.priority), ...removed],
    ...index,
    tickets: readTickets(setting),
    failedOperations: failedOperations(index.primitives, surveyed),
    recheck,
    messages,
  };
}

/** The history of a removed resource outlasts its last copy. */
const needsFencing = ({ recoveryClass, isRemoved, copies }: PrimitiveInstance): boolean =>
  recoveryClass !== 'stateless' && (!isRemoved || copies.length > 0);

function observerOf(setting: Setting, mayBeMasked: boolean): Observer {
  const { cib, options } = setting;
  const nodes = readNodes(setting);
  const limitsDiscovery = cib.configuration.constraints.some(
    (one) => one.kind === 'location' && (one.discovery ?? 'always') !== 'always',
  );
  return {
    nodes,
    nodeByName: new Map(nodes.map((node) => [node.name, node])),
    fencingFailures: fencingFailures(cib),
    restrictsProbes: !options.probes || limitsDiscovery,
    mayBeMasked,
    ...setting,
  };
}

/** Parameters and operation attributes are evaluated on demand, but their date rules must cause a recheck too. */
function watchDeferredRules({ cib, ruleContext }: ReadContext, primitives: readonly PrimitiveInstance[]): void {
  const known = ruleContext.references;
  const seen = new Set<Rule>();
  const watchRule = (written: Rule | undefined): void => {
    const rule = written?.idRef === undefined ? written : known.rule(written.idRef);
    if (rule === undefined || seen.has(rule)) return;
    seen.add(rule);
    for (const expression of rule.expressions) {
      if (expression.type === 'rule') watchRule(expression.rule);
      if (expression.type === 'date') evaluateRule({ expressions: [expression] }, ruleContext);
    }
  };
  const watch = (sets: readonly AttributeSet[]): void => {
    for (const { idRef, rule } of sets) watchRule(idRef === undefined ? rule : known.set(idRef)?.rule);
  };
  watch(cib.configuration.operationDefaults);
  for (const { definition } of primitives) {
    definition.parameterSets.forEach(watch);
    for (const { source } of definition.operations) {
      watch(source.meta);
      watch(source.parameters);
    }
  }
}

function readTickets({ cib, now, reportError }: Setting): ReadonlyMap<string, Ticket> {
  const tickets = new Map<string, Ticket>();
  for (const state of cib.status.tickets) {
    const { id, isStandby = false } = state;
    const isGranted = isTicketHeld(state, now);
    if (state.isGranted === true && !isGranted)
      reportError(`ticket ${id} was not renewed in time and counts as lost, because another site may hold it by now`);
    tickets.set(id, { id, isGranted, isStandby, ...defined({ lastGranted: wholeNumber(state.lastGranted) }) });
  }
  return tickets;
}

/** One entry for each operation and online node, in the order of the status section. */
function failedOperations(
  primitives: readonly PrimitiveInstance[],
  nodes: readonly Node[],
): readonly FailedOperation[] {
  const bySource = new Map<ResourceHistory, readonly FailedOperation[]>();
  for (const instance of primitives) {
    for (const history of instance.histories) {
      const { node, source, observation } = history;
      if (!node.isOnline || !isTroubled(history)) continue;
      const records = [...observation.failures.map(({ record }) => record), ...observation.warnings];
      const distinct = records.filter((record) => records.findLast((one) => isSameOperation(one, record)) === record);
      bySource.set(
        source,
        distinct.map((record) => ({ instance, node, record })),
      );
    }
  }
  if (bySource.size === 0) return [];
  return nodes
    .flatMap(({ status }) => status?.history.filter((source) => bySource.has(source)) ?? [])
    .flatMap((source) => bySource.get(source) ?? []);
}
