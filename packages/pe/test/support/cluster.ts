/** Builds small test clusters from configuration XML, which is the most compact way to write them. */
import { type Cib, importCib } from '@systole/cib';
import { type ClusterState, type Decision, scoreRows } from '@systole/pe';
import { schedule } from './checked.ts';
import { readClusterState } from '../../../../test/support/engine.ts';

type Placement = Decision['placement'];
type Place = NonNullable<Placement['places'][number]>;

export interface ClusterParts {
  /** Node names (`name!` is offline, `name?` is in standby) or complete `<node>` elements. */
  readonly nodes?: readonly string[];
  readonly options?: Readonly<Record<string, string>>;
  readonly resources: string;
  readonly constraints?: string;
  readonly tags?: string;
  /** Active resources as `resource@node` or `resource@node:promoted`. The agent is ocf:pacemaker:Dummy. */
  readonly running?: readonly string[];
  /** Transient attributes: `node name=value`. */
  readonly attributes?: readonly string[];
  readonly hasQuorum?: boolean;
  readonly tickets?: string;
}

/** Digest of an empty parameter list, so that active resources match their configuration. */
const noParameters = 'f2317cad3d54cec5d7d7aa7d0bf35cf8';

export const noon = Date.UTC(2026, 6, 1, 12);

export const dummy = (id: string, inner = ''): string =>
  `<primitive id="${id}" class="ocf" provider="pacemaker" type="Dummy">${inner}</primitive>`;

export const meta = (owner: string, values: Readonly<Record<string, string | number>>): string =>
  `<meta_attributes id="${owner}-meta">${Object.entries(values)
    .map(([name, value]) => `<nvpair id="${owner}-meta-${name}" name="${name}" value="${value}"/>`)
    .join('')}</meta_attributes>`;

/** `edit` modifies the XML before it is parsed, for cases that `parts` cannot express. */
export function cibOf(parts: ClusterParts, edit = (xml: string): string => xml): Cib {
  const imported = importCib(edit(xmlOf(parts)));
  if (!imported.ok) throw new Error(imported.error.message);
  return imported.value.cib;
}

export const clusterStateOf = (parts: ClusterParts): ClusterState => readClusterState(cibOf(parts), noon);

/** A placement with lookups by id. */
export interface Placed {
  readonly placement: Placement;
  readonly decision: Decision;
  /** The assigned node's name; undefined if the resource is unassigned. */
  readonly nodeOf: (id: string) => string | undefined;
  readonly placeOf: (id: string) => Place;
  /** The score at the time `id` was placed: its last row of the `primitive` stage. */
  readonly scoreOf: (id: string, node: string) => number | undefined;
}

export function placed(parts: ClusterParts, edit?: (xml: string) => string): Placed {
  const decision = schedule(cibOf(parts, edit), { now: noon });
  const { placement } = decision;
  const placeOf = (id: string): Place => {
    const found = placement.places.find((place) => place?.instance.id === id);
    if (found === undefined) throw new Error(`no instance ${id}`);
    return found;
  };
  return {
    placement,
    decision,
    placeOf,
    nodeOf: (id) => placeOf(id).node?.name,
    scoreOf: (id, node) =>
      scoreRows(decision).findLast((row) => row.stage === 'primitive' && row.rsc === id && row.node === node)?.score,
  };
}

function xmlOf(parts: ClusterParts): string {
  const { nodes = ['a', 'b', 'c'], options = {}, running = [], attributes = [], tickets = '' } = parts;
  const plain = nodes.map((node) => (node.startsWith('<') ? (/uname="([^"]+)"/.exec(node)?.[1] ?? '') : node));
  const names = plain.map((node) => node.replace(/[!?]$/, ''));
  const pairs = Object.entries({ 'fencing-enabled': 'false', 'no-quorum-policy': 'ignore', ...options });
  return `<cib validate-with="pacemaker-3.9" have-quorum="${parts.hasQuorum === false ? 0 : 1}"><configuration>
<crm_config><cluster_property_set id="o">${pairs.map(([name, value]) => `<nvpair id="o-${name}" name="${name}" value="${value}"/>`).join('')}</cluster_property_set></crm_config>
<nodes>${nodes.map((node, index) => nodeXml(node, names[index] ?? '', index)).join('')}</nodes>
<resources>${parts.resources}</resources>
<constraints>${parts.constraints ?? ''}</constraints>${parts.tags === undefined ? '' : `<tags>${parts.tags}</tags>`}
</configuration><status>${tickets === '' ? '' : `<tickets>${tickets}</tickets>`}${names
    .map((name, index) => stateXml(name, index, plain[index]?.endsWith('!') === true, running, attributes))
    .join('')}</status></cib>`;
}

function nodeXml(node: string, name: string, index: number): string {
  if (node.startsWith('<')) return node;
  const standby = node.endsWith('?')
    ? `<instance_attributes id="${name}-a"><nvpair id="${name}-standby" name="standby" value="on"/></instance_attributes>`
    : '';
  return `<node id="${index + 1}" uname="${name}">${standby}</node>`;
}

function stateXml(
  name: string,
  index: number,
  isOffline: boolean,
  running: readonly string[],
  attributes: readonly string[],
): string {
  if (isOffline)
    return `<node_state id="${index + 1}" uname="${name}" in_ccm="false" crmd="offline" join="down" expected="down"/>`;
  const entries = running.flatMap((entry) => {
    const [resource = '', where = ''] = entry.split('@');
    const [node, role] = where.split(':');
    if (node !== name) return [];
    const operation = role === 'promoted' ? 'promote' : 'start';
    return [
      `<lrm_resource id="${resource}" class="ocf" provider="pacemaker" type="Dummy"><lrm_rsc_op id="${resource}_last_0" operation_key="${resource}_${operation}_0" operation="${operation}" transition-key="1:1:0:x" transition-magic="0:0;1:1:0:x" call-id="5" rc-code="0" op-status="0" interval="0" op-digest="${noParameters}"/></lrm_resource>`,
    ];
  });
  const pairs = attributes.flatMap((entry, position) => {
    const [node, text = ''] = entry.split(' ');
    const [key = '', value = ''] = text.split('=');
    return node === name ? [`<nvpair id="t${index}-${position}" name="${key}" value="${value}"/>`] : [];
  });
  return `<node_state id="${index + 1}" uname="${name}" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="${index + 1}"><lrm_resources>${entries.join('')}</lrm_resources></lrm><transient_attributes id="${index + 1}"><instance_attributes id="t${index}">${pairs.join('')}</instance_attributes></transient_attributes></node_state>`;
}
