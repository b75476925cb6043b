/** The CIB on which every generated sequence of commands starts: three nodes, and each kind of resource, set and constraint. */
const pairs = (tag: string, id: string, values: Readonly<Record<string, string>>, rule = ''): string =>
  `<${tag} id="${id}">${rule}${Object.entries(values)
    .map(([name, value]) => `<nvpair id="${id}-${name.replace('#', '.')}" name="${name}" value="${value}"/>`)
    .join('')}</${tag}>`;

const meta = (owner: string, values: Readonly<Record<string, string>>): string =>
  pairs('meta_attributes', `${owner}-meta_attributes`, values);

const agent = (id: string): string => `class="ocf" provider="pacemaker" type="${id === 'db' ? 'Stateful' : 'Dummy'}"`;

const primitive = (id: string, content = ''): string => `<primitive id="${id}" ${agent(id)}>${content}</primitive>`;

const onBeta =
  '<rule id="web-beta-rule" score="0"><expression id="web-beta-expr" attribute="#uname" operation="eq" value="beta"/></rule>';

const exitCodes = { start: 0, promote: 0, stop: 0, monitor: 7 };

function nodeState(
  id: string,
  name: string,
  history: Readonly<Record<string, keyof typeof exitCodes>>,
  attributes: Readonly<Record<string, string>>,
): string {
  const resources = Object.entries(history).map(([resource, operation], index) => {
    const code = exitCodes[operation];
    const key = `${index}:1:${code}:00000000-0000-0000-0000-000000000000`;
    return `<lrm_resource id="${resource}" ${agent(resource)}><lrm_rsc_op id="${resource}_last_0" operation_key="${resource}_${operation}_0"
      operation="${operation}" crm_feature_set="3.16.1" transition-key="${key}" transition-magic="0:${code};${key}" on_node="${name}"
      call-id="${index + 1}" rc-code="${code}" op-status="0" interval="0" last-rc-change="1700000000" exec-time="3" queue-time="0"/></lrm_resource>`;
  });
  return `<node_state id="${id}" uname="${name}" in_ccm="true" crmd="online" join="member" expected="member">
    <transient_attributes id="${id}">${pairs('instance_attributes', `status-${id}`, attributes)}</transient_attributes>
    <lrm id="${id}"><lrm_resources>${resources.join('')}</lrm_resources></lrm></node_state>`;
}

export const startingCib = `<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" admin_epoch="0" epoch="7" num_updates="0" have-quorum="1" dc-uuid="1">
<configuration>
  <crm_config>
    ${pairs('cluster_property_set', 'cib-bootstrap-options', { 'stonith-enabled': 'false', 'batch-limit': '4' })}
    ${pairs('cluster_property_set', 'extra-options', { 'migration-limit': '2' })}
  </crm_config>
  <nodes>
    <node id="1" uname="alpha">${pairs('instance_attributes', 'nodes-1', { site: 'east', weight: '3' })}</node>
    <node id="2" uname="beta">${pairs('utilization', 'nodes-2-utilization', { cpu: '8' })}</node>
    <node id="3" uname="gamma"/>
  </nodes>
  <resources>
    ${primitive('ip', `${pairs('instance_attributes', 'ip-instance_attributes', { fake: '1' })}<operations><op id="ip-monitor" name="monitor" interval="10s"/></operations>`)}
    ${primitive('web', pairs('instance_attributes', 'web-beta', { fake: 'b', state: '/b' }, onBeta) + pairs('instance_attributes', 'web-other', { fake: 'a', passwd: 'p' }).replace('">', '" score="-1">'))}
    ${primitive('idle', meta('idle', { 'target-role': 'Stopped' }))}
    <template id="model" ${agent('model')}>${pairs('instance_attributes', 'model-instance_attributes', { fake: 'm' })}</template>
    <primitive id="copy" template="model"/>
    <group id="grp">${primitive('fs', meta('fs', { 'target-role': 'Started' }))}${primitive('app')}</group>
    <clone id="pings">${primitive('ping', meta('ping', { 'is-managed': 'true' }))}${meta('pings', { interleave: 'true' })}</clone>
    <clone id="dbs">${primitive('db')}${meta('dbs', { promotable: 'true' })}</clone>
    <clone id="pairs"><group id="pair">${primitive('left', meta('left', { priority: '2' }))}${primitive('right')}</group></clone>
    <clone id="uniques">${primitive('unique')}${meta('uniques', { 'globally-unique': 'true', 'clone-max': '2' })}</clone>
    <primitive id="far" class="ocf" provider="pacemaker" type="remote"/>
    <bundle id="box"><podman image="box" replicas="2"/><network control-port="3121"/>${primitive('boxed')}</bundle>
  </resources>
  <constraints>
    <rsc_location id="ip-on-alpha" rsc="ip" node="alpha" score="50"/>
    <rsc_colocation id="web-with-ip" rsc="web" with-rsc="ip" score="INFINITY"/>
    <rsc_colocation id="grp-with-dbs" rsc="grp" with-rsc="dbs" with-rsc-role="Promoted" score="100"/>
    <rsc_order id="ip-then-web" first="ip" then="web"/>
    <rsc_ticket id="idle-needs-gold" rsc="idle" ticket="gold"/>
  </constraints>
  <rsc_defaults>${pairs('meta_attributes', 'rsc_defaults-options', { 'resource-stickiness': '1' })}</rsc_defaults>
</configuration>
<status>
  ${nodeState('1', 'alpha', { ip: 'start', web: 'start', ping: 'start', db: 'start', left: 'start', right: 'start', idle: 'stop' }, { 'master-db': '5', 'fail-count-ip#monitor_10000': '2', 'fail-count-ip#start_0': '1' })}
  ${nodeState('2', 'beta', { fs: 'start', app: 'start', ping: 'start', db: 'promote', ip: 'monitor' }, { 'master-db': '10', weight: '1' })}
  ${nodeState('3', 'gamma', { copy: 'start', 'unique:1': 'start' }, { standby: 'off' })}
  <tickets><ticket_state id="silver" granted="true" last-granted="1700000000"/></tickets>
</status>
</cib>`;
