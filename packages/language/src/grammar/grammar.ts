/** The top of the grammar: every statement by its keyword. */
import type { Item } from '../model/items.ts';
import { aclRole, aclSubject, obsoleteUser } from './access.ts';
import { alert } from './alerts.ts';
import { fencingTopology, node, operationDefaults, properties, resourceDefaults, tag } from './cluster.ts';
import { colocation, location, order, ticketDependency } from './constraints.ts';
import { commit, type Edit, erase, filter, load, modgroup, monitor, refresh, remove, rename, set } from './edits.ts';
import { bundle, clone, group, primitive, promotableClone, resourceTemplate } from './resources.ts';
import type { Syntax } from './syntax.ts';
import { xmlElement } from './xml.ts';

interface Production<T> {
  readonly syntax: Syntax<T>;
  /** Valid arguments, which are shown after a syntax error. */
  readonly example?: string;
  /** Alternative and deprecated keywords cannot be abbreviated, so they make no abbreviation ambiguous. */
  readonly isAlias?: true;
}

export type Productions<T> = ReadonlyMap<string, Production<T>>;

const productions = <T>(table: Readonly<Record<string, Production<T>>>): Productions<T> =>
  new Map(Object.entries(table));

export const definitions = productions<Item | readonly Item[]>({
  node: { syntax: node, example: 'n1 attributes rack=1' },
  primitive: { syntax: primitive, example: 'vip IPaddr2 params ip=192.0.2.10 op monitor interval=10s' },
  rsc_template: { syntax: resourceTemplate, example: 'vm VirtualDomain op monitor interval=30s' },
  group: { syntax: group, example: 'site fs vip web' },
  clone: { syntax: clone, example: 'db-clone db meta promotable=true' },
  ms: { syntax: promotableClone, isAlias: true },
  master: { syntax: promotableClone, isAlias: true },
  bundle: { syntax: bundle, example: 'web podman image=httpd:2.4 replicas=2' },
  location: { syntax: location, example: 'web-on-n1 web 100: n1' },
  colocation: { syntax: colocation, example: 'web-with-db inf: web db' },
  collocation: { syntax: colocation, isAlias: true },
  order: { syntax: order, example: 'db-then-web Mandatory: db web' },
  rsc_ticket: { syntax: ticketDependency, example: 'db-at-site ticketA: db loss-policy=stop' },
  property: { syntax: properties, example: 'no-quorum-policy=stop' },
  rsc_defaults: { syntax: resourceDefaults, example: 'resource-stickiness=100' },
  op_defaults: { syntax: operationDefaults, example: 'timeout=60s' },
  fencing_topology: { syntax: fencingTopology, example: 'n1: ipmi pdu-a,pdu-b' },
  'fencing-topology': { syntax: fencingTopology, isAlias: true },
  tag: { syntax: tag, example: 'backend db fs' },
  role: { syntax: aclRole, example: 'operator read cib write meta:web:target-role' },
  acl_target: { syntax: aclSubject('aclTarget', 'user'), example: 'alice operator' },
  acl_group: { syntax: aclSubject('aclGroup', 'group'), example: 'staff operator' },
  user: { syntax: obsoleteUser, isAlias: true },
  alert: { syntax: alert, example: 'mail /usr/local/bin/notify to ops@example.com' },
  xml: { syntax: xmlElement },
});

export const edits = productions<Edit>({
  delete: { syntax: remove },
  rm: { syntax: remove, isAlias: true },
  rename: { syntax: rename },
  modgroup: { syntax: modgroup, example: 'site add vip before web' },
  set: { syntax: set, example: 'vip.ip 192.0.2.20' },
  monitor: { syntax: monitor, example: 'vip 30s:20s' },
  load: { syntax: load, example: 'update cluster.crm' },
  filter: { syntax: filter },
  erase: { syntax: erase },
  commit: { syntax: commit },
  refresh: { syntax: refresh },
});

export const statements: Productions<unknown> = new Map<string, Production<unknown>>([...definitions, ...edits]);
