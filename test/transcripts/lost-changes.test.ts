/** A command does not replace a value that someone else has set since it began. */
import { routes } from '@systole/api';
import { expect, test } from 'vitest';
import { OperatedCluster } from './operated-cluster.ts';

/** Once the command has read the configuration, a tool sets a parameter. */
async function overtaken(definitions: string, line: string, [resource, name, value]: readonly string[], input = '') {
  const cluster = new OperatedCluster();
  const script = `property fencing-enabled=false\n${definitions}`;
  expect(await cluster.shell('--force configure load update -', script)).toBeUndefined();
  let [reads, isSet] = [0, false];
  cluster.beforeRequest = async (path) => {
    if (isSet || !(path === routes.getCib.path ? ++reads === 2 : reads > 0 && path === routes.planServices.path))
      return;
    isSet = true;
    expect(await cluster.tool(`crm_resource --force -r ${resource} -p ${name} -v ${value}`)).toBeUndefined();
  };
  const refusal = await cluster.shell(line, input);
  expect(cluster.configuration, refusal).toMatch(new RegExp(`${name}="?${value}`));
  return refusal;
}

const withVolume = `primitive wiki-server ocf:systole:command params command=wiki user=first op monitor interval=1s
group wiki wiki-server meta systole-service=wiki systole-role=main
primitive wiki-volume ocf:systole:volume params name=wiki directories=/srv/wiki size=100 minor=100 port=7800 secret=s3cret \
  strict=true copies="n1,10.0.0.1,AAAAAAAAAAAAAAAA,/dev/vdb n2,10.0.0.2,BBBBBBBBBBBBBBBB,/dev/vdb"
clone wiki-data wiki-volume meta promotable=true clone-max=2
colocation wiki-with-data inf: wiki wiki-data:Promoted
order wiki-after-data Mandatory: wiki-data:promote wiki:start`;

test('service set keeps it even if it also changes the volume', async () => {
  const line = 'service set wiki --no-strict --user third';
  expect(await overtaken(withVolume, line, ['wiki-server', 'user', 'second'])).toContain('has changed user of wiki');
});

const database = (agent: string, parameters: string): string =>
  `primitive db-server ocf:systole:${agent} params ${parameters}
clone db db-server meta promotable=true target-role=Stopped
primitive db-ip ocf:systole:vip params ip=10.0.0.9
colocation db-ip-with-db inf: db-ip db:Promoted`;

test.for([
  ['redis', 'redis', 'tls=true', 'strict'],
  ['mariadb', 'mariadb', 'tls=true', 'strict'],
  ['postgresql', 'pgsql', 'node_list="n1 n2" master_ip=10.0.0.9 require_tls=true', 'strict_sync'],
] as const)('a stack file keeps the strict mode of %s', async ([kind, agent, parameters, strict]) => {
  const file = `services:\n  db:\n    ip: 10.0.0.9\n    ${kind}: {}\n`;
  const line = 'apply -';
  expect(await overtaken(database(agent, parameters), line, ['db-server', strict, 'true'], file)).toContain(
    'has changed strict of db',
  );
});
