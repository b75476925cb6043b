/**
 * Rewrites the syntax of older Pacemaker schemas in the XML tree before it is read. Each rewrite is reported in a note.
 * Doing this in the model was rejected, because the model would have to know every name that was ever valid.
 *
 * Semantics: Pacemaker's upgrade transformations (1.3 to 2.0 for ACLs; 2.10 to 3.0 for options, resources and
 * operations; 3.10 to 4.0 for option names).
 */
import { describe, maybe, type Reading } from './reading.ts';
import type { Element } from './element.ts';
import { makeElement } from './tree.ts';

/** Rewrites `root` (a `<cib>` or `<configuration>`) in place. */
export function upgrade(reading: Reading, root: Element): void {
  const configuration = root.name === 'configuration' ? root : child(root, 'configuration');
  if (configuration === undefined) return;
  dropValueless(reading, configuration);
  upgradeOptions(reading, configuration, isBefore3(root));
  const acls = child(configuration, 'acls');
  if (acls !== undefined) upgradeAcls(reading, acls);
  if (!isBefore3(root)) return;
  for (const section of configuration.children) {
    if (section.name === 'resources') forEachPrimitive(section, (primitive) => upgradePrimitive(reading, primitive));
    if (section.name === 'constraints') upgradeConstraints(reading, section);
  }
}

const child = (element: Element, name: string): Element | undefined =>
  element.children.find((each) => each.name === name);

const isBefore3 = (root: Element): boolean =>
  /^(?:pacemaker-[012]\.|pacemaker-0|transitional|none)/.test(root.attributes['validate-with'] ?? '');

// --- cluster options -------------------------------------------------------------------------------------------

/** What became of an obsolete option: it was renamed, moved to another section, or dropped for a given reason. */
type OptionUpgrade =
  | { readonly type: 'renamed'; readonly name: string }
  | { readonly type: 'moved'; readonly section: 'rsc_defaults' | 'op_defaults'; readonly name: string }
  | { readonly type: 'dropped'; readonly why: string };

const renamed = (name: string): OptionUpgrade => ({ type: 'renamed', name });
const useThreshold: OptionUpgrade = { type: 'dropped', why: 'use the resource default migration-threshold' };
const useAlerts: OptionUpgrade = { type: 'dropped', why: 'use alerts' };

/** Obsolete options by their hyphenated names. Each could also be written with underscores. */
const optionUpgrades: ReadonlyMap<string, OptionUpgrade> = new Map<string, OptionUpgrade>([
  ['default-action-timeout', { type: 'moved', section: 'op_defaults', name: 'timeout' }],
  ['default-resource-stickiness', { type: 'moved', section: 'rsc_defaults', name: 'resource-stickiness' }],
  ['is-managed-default', { type: 'moved', section: 'rsc_defaults', name: 'is-managed' }],
  ['default-migration-threshold', useThreshold],
  ['default-resource-failure-stickiness', useThreshold],
  ['expected-quorum-votes', { type: 'dropped', why: 'the messaging layer counts votes' }],
  ['notification-agent', useAlerts],
  ['notification-recipient', useAlerts],
  ['transition-idle-timeout', { type: 'dropped', why: 'use cluster-delay' }],
  ['crmd-finalization-timeout', renamed('join-finalization-timeout')],
  ['crmd-integration-timeout', renamed('join-integration-timeout')],
  ['crmd-transition-delay', renamed('transition-delay')],
]);

/** Options that used to be written with underscores. */
const underscored = new Set([
  'cluster_recheck_interval',
  'dc_deadtime',
  'election_timeout',
  'no_quorum_policy',
  'remove_after_stop',
  'shutdown_escalation',
  'startup_fencing',
  'stonith_action',
  'stonith_enabled',
  'stop_orphan_actions',
  'stop_orphan_resources',
  'symmetric_cluster',
]);

function upgradeRuleOf(name: string): OptionUpgrade | undefined {
  if (underscored.has(name)) return renamed(name.replaceAll('_', '-'));
  return optionUpgrades.get(name.replaceAll('_', '-'));
}

/** The current name of a renamed option; undefined for any other option. */
export function presentOptionName(name: string): string | undefined {
  const upgradeRule = upgradeRuleOf(name);
  return upgradeRule?.type === 'renamed' ? upgradeRule.name : undefined;
}

/** What to use instead of an option that no longer has an effect. */
export function insteadOfOption(name: string): string | undefined {
  const upgradeRule = upgradeRuleOf(name);
  return upgradeRule === undefined || upgradeRule.type === 'renamed' ? undefined : insteadOf(upgradeRule);
}

type ObsoleteOption = Exclude<OptionUpgrade, { readonly type: 'renamed' }>;

const insteadOf = (upgradeRule: ObsoleteOption): string =>
  upgradeRule.type === 'moved' ? `set ${upgradeRule.name} in ${upgradeRule.section}` : upgradeRule.why;

const optionSections = new Set(['crm_config', 'rsc_defaults', 'op_defaults']);

/** Drops options without a value. They have no effect and cannot be written in the configuration language. */
function dropValueless(reading: Reading, configuration: Element): void {
  for (const section of configuration.children) {
    if (!optionSections.has(section.name)) continue;
    for (const set of section.children) {
      set.children = set.children.filter((pair) => {
        const { name, value, 'id-ref': idRef } = pair.attributes;
        if (pair.name !== 'nvpair' || value !== undefined || idRef !== undefined) return true;
        reading.note('ignored', pair, `${name ?? 'an option'} has no value, so its default applies`);
        return false;
      });
    }
  }
}

function upgradeOptions(reading: Reading, configuration: Element, isOld: boolean): void {
  const moved = new Map<string, Element[]>();
  for (const section of configuration.children) {
    if (section.name !== 'crm_config') continue;
    for (const set of section.children) {
      set.children = set.children.filter((pair) => {
        const upgradeRule = pair.name === 'nvpair' ? upgradeRuleOf(pair.attributes['name'] ?? '') : undefined;
        if (upgradeRule === undefined) return true;
        // Since schema 3.0 such an option has no effect, and importing it must not give it one.
        if (upgradeRule.type === 'moved' && !isOld) return noteObsolete(reading, pair, upgradeRule);
        return upgradeOption(reading, pair, upgradeRule, moved);
      });
    }
  }
  for (const [name, pairs] of moved) addDefaults(configuration, name, pairs);
}

function noteObsolete(reading: Reading, pair: Element, upgradeRule: ObsoleteOption): false {
  const { name, value } = pair.attributes;
  reading.note('ignored', pair, `the option ${name}=${value ?? ''} has no effect: ${insteadOf(upgradeRule)}`);
  return false;
}

/** Upgrades one option. Returns whether the pair stays in its set. */
function upgradeOption(
  reading: Reading,
  pair: Element,
  upgradeRule: OptionUpgrade,
  moved: Map<string, Element[]>,
): boolean {
  const before = pair.attributes['name'] ?? '';
  switch (upgradeRule.type) {
    case 'renamed':
      reading.note('upgraded', pair, `the option ${before} is now called ${upgradeRule.name}`);
      pair.attributes['name'] = upgradeRule.name;
      return true;
    case 'moved':
      reading.note('upgraded', pair, `the option ${before} became ${upgradeRule.name} in ${upgradeRule.section}`);
      pair.attributes['name'] = upgradeRule.name;
      moved.set(upgradeRule.section, [...(moved.get(upgradeRule.section) ?? []), pair]);
      return false;
    case 'dropped':
      return noteObsolete(reading, pair, upgradeRule);
  }
}

/** Adds the moved options as a separate set, after the section's existing sets. */
function addDefaults(configuration: Element, name: string, pairs: Element[]): void {
  let section = child(configuration, name);
  if (section === undefined) {
    section = makeElement(name, {});
    configuration.children.push(section);
  }
  section.children.push(makeElement('meta_attributes', { id: `${name}-from-options` }, pairs));
}

// --- ACLs ------------------------------------------------------------------------------------------------------

const permissionKinds = new Set(['read', 'write', 'deny']);

/**
 * Converts `<acl_user>` to `<acl_target>`, with a new role for its own permissions; `<role_ref>` to `<role>`; and
 * `<read>`, `<write>` and `<deny>` to `<acl_permission>`.
 */
function upgradeAcls(reading: Reading, acls: Element): void {
  acls.children = acls.children.flatMap((element) => {
    if (element.name === 'acl_user') return upgradeUser(reading, element);
    return element.name === 'acl_role' ? upgradeRole(reading, element) : element;
  });
}

function upgradeUser(reading: Reading, user: Element): Element[] {
  reading.note('upgraded', user, 'became <acl_target>');
  const id = user.attributes['id'] ?? '';
  const refs = user.children.filter((each) => each.name === 'role_ref');
  const own = user.children.filter((each) => permissionKinds.has(each.name));
  const roleId = `auto-${id}`;
  const roles = refs.map((ref) => makeElement('role', ref.attributes));
  if (own.length > 0) roles.push(makeElement('role', { id: roleId }));
  const target = { ...makeElement('acl_target', user.attributes, roles), line: user.line };
  if (own.length === 0) return [target];
  const permissions = own.map((each) => upgradePermission(reading, each));
  return [target, { ...makeElement('acl_role', { id: roleId }, permissions), line: user.line }];
}

function upgradeRole(reading: Reading, role: Element): Element {
  role.children = role.children.map((each) =>
    permissionKinds.has(each.name) ? upgradePermission(reading, each) : each,
  );
  return role;
}

type Selector = (value: string, attribute: string | undefined) => Readonly<Record<string, string>>;

/** The current form of each way to select the subject of a permission. Only the first one present is used. */
const selectors: Readonly<Record<string, Selector>> = {
  ref: (reference) => ({ reference }),
  tag: (tag, attribute) => ({ 'object-type': tag, ...maybe('attribute', attribute) }),
  xpath: (xpath, attribute) => ({ xpath: attribute === undefined ? xpath : `${xpath}[@${attribute}]` }),
};

function upgradePermission(reading: Reading, element: Element): Element {
  const { id, ref, attribute } = element.attributes;
  const [subject] = Object.entries(selectors).flatMap(([name, convert]) => {
    const value = element.attributes[name];
    return value === undefined ? [] : [convert(value, attribute)];
  });
  if (ref !== undefined && attribute !== undefined)
    reading.note('ignored', element, '"attribute" has no effect together with "ref"');
  reading.note('upgraded', element, 'became <acl_permission>');
  return {
    ...makeElement('acl_permission', { ...maybe('id', id), kind: element.name, ...subject }),
    line: element.line,
  };
}

// --- resources and constraints (up to 2.10) --------------------------------------------------------------------

function forEachPrimitive(element: Element, visit: (primitive: Element) => void): void {
  for (const each of element.children) {
    if (each.name === 'primitive' || each.name === 'template') visit(each);
    else forEachPrimitive(each, visit);
  }
}

const fenceCommands: ReadonlyMap<string, string> = new Map(
  ['list', 'monitor', 'off', 'on', 'reboot', 'status'].map((name) => [`pcmk_${name}_cmd`, `pcmk_${name}_action`]),
);

/** Operation settings that old schemas allowed among the agent's parameters. */
const operationSettings = new Set([
  'interval-origin',
  'start-delay',
  'enabled',
  'on-fail',
  'record-pending',
  'role',
  'timeout',
]);

function upgradePrimitive(reading: Reading, primitive: Element): void {
  for (const part of primitive.children) {
    if (part.name === 'instance_attributes') part.children.forEach((pair) => renameFenceCommand(reading, pair));
    if (part.name === 'meta_attributes') upgradeResourceMeta(reading, part);
    if (part.name !== 'operations') continue;
    for (const operation of part.children) {
      if (operation.name === 'op') upgradeOperation(reading, primitive, operation);
    }
  }
}

function renameFenceCommand(reading: Reading, pair: Element): void {
  const name = fenceCommands.get(pair.attributes['name'] ?? '');
  if (name === undefined) return;
  reading.note('upgraded', pair, `the parameter is now called ${name}`);
  pair.attributes['name'] = name;
}

function upgradeResourceMeta(reading: Reading, set: Element): void {
  set.children = set.children.filter((pair) => {
    const name = (pair.attributes['name'] ?? '').replaceAll('_', '-');
    if (name !== 'resource-failure-stickiness') return true;
    if (pair.attributes['value'] === '-INFINITY') {
      reading.note('upgraded', pair, 'became migration-threshold=1');
      pair.attributes['name'] = 'migration-threshold';
      pair.attributes['value'] = '1';
      return true;
    }
    reading.note('ignored', pair, `${name} has no effect: use migration-threshold`);
    return false;
  });
}

/**
 * Moves `requires` from a start or promote operation to the resource, and operation settings from the parameters to
 * meta attributes.
 */
function upgradeOperation(reading: Reading, primitive: Element, operation: Element): void {
  const { requires } = operation.attributes;
  if (requires !== undefined) {
    delete operation.attributes['requires'];
    moveRequires(reading, primitive, operation, requires);
  }
  const settings: Element[] = [];
  for (const set of operation.children) {
    if (set.name !== 'instance_attributes') continue;
    set.children = set.children.filter((pair) => {
      const name = pair.attributes['name'] ?? '';
      if (name === 'requires') moveRequires(reading, primitive, operation, pair.attributes['value'] ?? '');
      else if (operationSettings.has(name)) settings.push(pair);
      else return true;
      return false;
    });
  }
  if (settings.length === 0) return;
  const names = settings.map((pair) => pair.attributes['name']).join(', ');
  reading.note('upgraded', operation, `${names}: became meta attributes of the operation`);
  const id = operation.attributes['id'] ?? 'op';
  operation.children.push(makeElement('meta_attributes', { id: `${id}-meta_attributes-settings` }, settings));
}

function moveRequires(reading: Reading, primitive: Element, operation: Element, value: string): void {
  const name = operation.attributes['name'];
  if (name !== 'start' && name !== 'promote') {
    reading.note('ignored', operation, 'requires has an effect only on start and promote');
    return;
  }
  reading.note('upgraded', operation, `requires=${value} became a meta attribute of ${describe(primitive)}`);
  const id = `${primitive.attributes['id'] ?? 'primitive'}-meta_attributes-requires`;
  if (primitive.children.some((part) => part.attributes['id'] === id)) return;
  const pair = makeElement('nvpair', { id: `${id}-requires`, name: 'requires', value });
  primitive.children.push(makeElement('meta_attributes', { id }, [pair]));
}

function upgradeConstraints(reading: Reading, section: Element): void {
  for (const constraint of section.children) {
    if (constraint.name !== 'rsc_colocation') continue;
    for (const name of ['score-attribute', 'score-attribute-mangle']) {
      if (constraint.attributes[name] === undefined) continue;
      reading.note('ignored', constraint, `${name} never had an effect`);
      delete constraint.attributes[name];
    }
  }
}
