/**
 * Builds the meta attributes of an action from those of its operation and resource, the action's own extras and, for
 * actions on a guest node, the physical host. Agents receive them as `OCF_RESKEY_CRM_meta_…`.
 */
import { metaAttribute } from '@systole/cib';
import { replicaMeta } from '@systole/cib';
import { mergeSets } from '@systole/cib';
import { findOperation } from '../config/operations.ts';
import { hasSameParametersEverywhere } from '../cluster-state/parameters.ts';
import { durationOf } from '../config/values.ts';
import { type CloneInstance, type Node, replicaOf } from '../cluster-state/nodes-and-instances.ts';
import { plainOperation } from '../graph/collective.ts';
import type { ActionDraft, Subject } from '../graph/plan-elements.ts';
import type { ActionPlan } from '../graph/action-plan.ts';
import { isPrimitive, primitive } from '../graph/subject.ts';
import { currentNode } from './primitive.ts';
import { defaultTimeoutMs, metaOf } from '../cluster-state/operation-meta.ts';

/** Meta attributes that have dedicated fields in a transition action and are therefore left out of `meta`. */
const specials = ['timeout', 'role', 'migrate_source', 'migrate_target'] as const;
type Special = (typeof specials)[number];
const specialNames: ReadonlySet<string> = new Set(specials);
const isSpecial = (name: string): name is Special => specialNames.has(name);

export interface Described {
  readonly meta: Readonly<Record<string, string>>;
  readonly special: Readonly<Partial<Record<Special, string>>>;
}

/** Adds a value under the name that agents see (dashes become underscores), unless that name is already set. */
type Add = (name: string, value: string) => void;

const adder =
  (meta: Map<string, string>): Add =>
  (name, value) => {
    // Internal attributes such as fail counts contain these characters and are not passed to agents.
    if (/[#:]/.test(name)) return;
    const key = name.replaceAll('-', '_');
    if (!meta.has(key)) meta.set(key, value);
  };

/** The meta attributes shared by all actions for the same operation of a resource. */
interface Common extends Described {
  readonly all: ReadonlyMap<string, string>;
}

export function actionMeta(plan: ActionPlan): (draft: ActionDraft) => Described {
  const known = new Map<Subject, Map<string, Common>>();
  const common = (draft: ActionDraft, subject: Subject): Common => {
    let ofSubject = known.get(subject);
    if (ofSubject === undefined) known.set(subject, (ofSubject = new Map<string, Common>()));
    const key = dependsOnNode(draft, subject) ? `${draft.key} ${draft.node?.name}` : draft.key;
    let found = ofSubject.get(key);
    if (found === undefined) {
      const all = new Map<string, string>();
      const add = adder(all);
      for (const [name, value] of operationMetaOf(plan, draft, subject)) add(name, value);
      for (let at: Subject | undefined = subject; at !== undefined; at = at.parent) addResourceMeta(at, subject, add);
      // Tells the host to provide a replica's container with an executor, to which the host then connects.
      const replica = plan.clusterState.options.isLive ? replicaOf(subject.of)?.node : undefined;
      if (replica !== undefined) add(replicaMeta, replica.name);
      found = { all, ...split(all) };
      ofSubject.set(key, found);
    }
    return found;
  };
  return (draft) => {
    const { subject, extra } = draft;
    const isInGuest = draft.node?.kind === 'guest';
    if (subject !== undefined && extra.size === 0 && !isInGuest) return common(draft, subject);
    const meta = new Map<string, string>();
    const add = adder(meta);
    for (const [name, value] of extra) add(name, value);
    if (subject !== undefined) {
      for (const [name, value] of common(draft, subject).all) add(name, value);
      if (isInGuest) addGuestMeta(plan, draft, subject, add);
    }
    return split(meta);
  };
}

/** A fence device's timeout can come from a parameter, whose value can differ between nodes. */
const dependsOnNode = (draft: ActionDraft, subject: Subject): boolean =>
  isPrimitive(subject) &&
  primitive(subject).isFenceDevice &&
  !hasSameParametersEverywhere(subject.of) &&
  (draft.originalOperation === 'start' || (draft.originalOperation === 'monitor' && draft.intervalMs === 0));

function split(all: ReadonlyMap<string, string>): Described {
  const meta: [string, string][] = [];
  const special: Partial<Record<Special, string>> = {};
  for (const [name, value] of all) {
    if (isSpecial(name)) special[name] = value;
    else if (name !== 'interval') meta.push([name, value]);
  }
  return { meta: Object.fromEntries(meta), special };
}

function operationMetaOf(plan: ActionPlan, draft: ActionDraft, subject: Subject): ReadonlyMap<string, string> {
  const { clusterState } = plan;
  if (isPrimitive(subject)) {
    const instance = primitive(subject);
    const configured = findOperation(instance.operations, draft.originalOperation, draft.intervalMs);
    const config =
      configured ?? (draft.key.includes('_notify_') ? findOperation(instance.operations, 'notify', 0) : undefined);
    return metaOf(clusterState, instance, draft.node, draft.originalOperation, draft.intervalMs, config);
  }
  const meta = new Map<string, string>();
  mergeSets(
    clusterState.cib.configuration.operationDefaults,
    { ...clusterState.ruleContext, operation: { name: draft.originalOperation, intervalMs: draft.intervalMs } },
    meta,
  );
  const timeoutMs = durationOf(meta.get('timeout'));
  meta.set('timeout', String(timeoutMs > 0 ? timeoutMs : defaultTimeoutMs));
  return meta;
}

function addResourceMeta(at: Subject, of: Subject, add: Add): void {
  const { of: instance } = at;
  if (instance.kind === 'clone') addCloneMeta(instance, add);
  if (instance.kind !== 'primitive') return;
  const number = at.of.meta.get('clone') ?? (at.of.number === undefined ? undefined : String(at.of.number));
  if (number !== undefined) add('clone', number);
  // This agent does not make other nodes wait for its programs if the resource allows duplicates.
  if (instance.agent.provider === 'systole' && instance.agent.type === 'notify')
    add('allow-duplicates', String(metaAttribute(instance.meta, 'allow-duplicates')));
  const remoteNode = instance.meta.get('remote-node');
  if (remoteNode !== undefined) add('remote-node', remoteNode);
  if (at === of && at.launcher !== undefined) add('container', at.launcher.id);
}

function addCloneMeta(clone: CloneInstance, add: Add): void {
  add('globally-unique', String(clone.isUnique));
  add('notify', String(clone.hasNotify));
  add('clone-max', String(clone.max));
  add('clone-node-max', String(clone.nodeMax));
  if (!clone.isPromotable) return;
  // Agents written before 2020 use the legacy `master-*` names.
  for (const name of ['promoted-max', 'master-max']) add(name, String(clone.promotedMax));
  for (const name of ['promoted-node-max', 'master-node-max']) add(name, String(clone.promotedNodeMax));
}

/**
 * Adds the physical host of a guest node: the current host for stops and demotions, the assigned host for starts,
 * promotions and monitors.
 */
function addGuestMeta(plan: ActionPlan, draft: ActionDraft, subject: Subject, add: Add): void {
  const launcher = draft.node === undefined ? undefined : plan.launcherOf(draft.node);
  if (launcher === undefined) return;
  const about =
    draft.operation === 'notify' || draft.operation === 'notified'
      ? (draft.extra.get('notify_operation') ?? '')
      : plainOperation(draft);
  let host: Node | undefined;
  if (['stop', 'stopped', 'demote', 'demoted'].includes(about)) host = currentNode(plan, launcher);
  else if (['start', 'running', 'monitor', 'promote', 'promoted'].includes(about)) host = launcher.assigned;
  if (host === undefined) return;
  const target = subject.of.meta.get('container-attribute-target');
  if (target !== undefined) add('container-attribute-target', target);
  add('physical-host', host.name);
}
