import { expect, test } from 'vitest';
import { commandWithKeptSecrets } from '../src/secrets/kept.ts';
import { inspect } from 'node:util';
import {
  applyChange,
  type Cib,
  diff,
  echoesIn,
  echoesInHistory,
  emptyCib,
  importCib,
  isSecretName,
  maskCib,
  maskCommandLine,
  maskedCommand,
  maskEdits,
  maskInPlace,
  maskSecrets,
  maskValue,
  reveal,
  secretsIn,
  secretVariables,
  withoutEchoes,
  withoutLoggedSecrets,
} from '../src/index.ts';

test('names of secrets are recognized in their usual spellings', () => {
  const secret = ['passwd', 'smtp_pass', 'applicationKey', 'db_pwd', 'requirepass', 'pass', 'api-token', 'bindpw'];
  const plain = ['ip', 'bypass', 'passive', 'keyfile', 'login', 'ping', 'pcmk_host_map', 'username'];
  expect([...secret, ...plain].filter(isSecretName)).toEqual(secret);
});

test.each([
  ['passwd', 'two words', '******'],
  ['passwd', 'lrm://', 'lrm://'],
  ['dsn', 'postgres://anna:p@ss@db/shop', 'postgres://anna:******@db/shop'],
  ['options', 'user=anna,password=Zebra,vers=3', 'user=anna,password=******,vers=3'],
  ['url', 'http://db:8080/health', 'http://db:8080/health'],
  ['url', 'http://db:8080/users/a@b', 'http://db:8080/users/a@b'],
  ['url', 'https://abc@errors.example/1?sig=x&v=2', 'https://******@errors.example/1?sig=******&v=******'],
  ['url', 'redis://:a/b&c@cache', 'redis://:******@cache'],
  ['hypervisor', 'qemu+ssh://root@host/system', 'qemu+ssh://root@host/system'],
  ['environment', `PORT=80 SK='a b'"'"'c' EMPTY=`, 'PORT=80 SK=****** EMPTY='],
  ['command', 'PORT=9090 app --password=$SECRET --token=x', 'PORT=9090 app --password=$SECRET --token=******'],
  ['command', "app --password='$SECRET'", 'app --password=******'],
  ['credentials', '/etc/systole/databases/db', '/etc/systole/databases/db'],
  ['environment', 'production', 'production'],
  ['device', 'UUID=1234', 'UUID=1234'],
  ['pcmk_host_map', 'N1=1 N2=2', 'N1=1 N2=2'],
  ['pcmk_host_map', 'node-1:1;node-2:2', 'node-1:1;node-2:2'],
  ['health-check', 'http://localhost/ status=200,401 contains=ok', 'http://localhost/ status=200,401 contains=ok'],
  ['health-check', "curl -sf -H 'Sesame: a b' http://localhost/", "curl -sf -H 'Sesame: ******' http://localhost/"],
  ['health-check', 'curl -sfHSesame:x --header=A:y localhost', 'curl -sfHSesame:****** --header=A:****** localhost'],
  ['health-check', 'curl -u anna:x localhost', 'curl -u anna:****** localhost'],
  ['health-check', "check_http -H web -k 'X-Auth: x'", "check_http -H web -k 'X-Auth: ******'"],
  ['health-check', 'SK=x psql; B=y true', 'SK=****** psql; B=****** true'],
  ['health-check', 'redis-cli -a x PING && ls -a /', 'redis-cli -a ****** PING && ls -a /'],
  ['health-check', 'mysql -uroot -px -e select', 'mysql -uroot -p****** -e select'],
  ['command', `sh -c 'env -i sk=x app --api-key y'`, `sh -c 'env -i sk=****** app --api-key ******'`],
  ['run_opts', '-e SK=x --env=B=y -v /a:/b', '-e SK=****** --env=B=****** -v /a:/b'],
  ['conninfo', "host=db password='a b'", 'host=db password=******'],
])('%s=%s is shown as %s', (name, value, shown) => {
  expect(maskValue(name, value)).toBe(shown);
});

test('secrets are found by structure, however short they are', () => {
  const alert = {
    parameters: [
      {
        pairs: [
          { name: 'smtp_pass', value: 'x' },
          { name: 'host', value: 'mail' },
        ],
      },
    ],
    recipients: [{ value: 'https://anna:Zebra@chat.example/?a=1&sig=2' }, { value: 'ops@example.com' }],
  };
  expect(maskSecrets(alert)).toEqual({
    parameters: [
      {
        pairs: [
          { name: 'smtp_pass', value: '******' },
          { name: 'host', value: 'mail' },
        ],
      },
    ],
    recipients: [{ value: '******' }, { value: 'ops@example.com' }],
  });
  expect(echoesIn(alert).map(reveal)).toEqual(['x', 'https://anna:Zebra@chat.example/?a=1&sig=2', 'Zebra']);
});

test('a known secret is removed from text in its escaped forms too', () => {
  const text = 'a&b "c" | a&amp;b &quot;c&quot; | a&b \\"c\\" | a%26b%20%22c%22';
  expect(withoutEchoes(text, secretsIn({ name: 'passwd', value: 'a&b "c"' }))).toBe(
    '****** | ****** | ****** | ******',
  );
});

test.each([
  ['STRIPE', 'sk_live_4eC39H', ['sk_live_4eC39H']],
  ['DB_PASSWORD', 'abcd', ['abcd']],
  ['DATABASE_URL', 'postgres://shop:p%40ss@db/shop', ['p%40ss', 'p@ss']],
  ['HOOK', 'https://hooks.example.com/T0/B0/xyz', ['https://hooks.example.com/T0/B0/xyz']],
  ['BACKEND', 'https://api.example.com:8443', []],
  ['LISTEN', '0.0.0.0:8080', []],
  ['DATA', '/var/lib/shop', []],
  ['LOG_LEVEL', 'error', []],
  ['DB_USER', 'webshop', []],
])('the secrets of the environment variable %s=%s', (name, value, secrets) => {
  expect(secretVariables({ [name]: value }, 'webshop.service').map(reveal)).toEqual(secrets);
});

test('a secret prints as the mask', () => {
  const [secret] = secretsIn({ name: 'passwd', value: 'Zebra' });
  expect(`${String(secret)} ${JSON.stringify(secret)} ${inspect(secret)}`).not.toContain('Zebra');
});

test('a password that equals a visible word does not mask that word, which would reveal it', () => {
  const pairs = [
    { name: 'passwd', value: 'postgres' },
    { name: 'token', value: 'Zebra' },
    { name: 'state', value: '/run/postgres/a' },
  ];
  expect(withoutEchoes('postgres: Zebra is wrong', echoesIn(pairs))).toBe('postgres: ****** is wrong');
});

test('the values of an environment and of a header are masked where a program repeats them', () => {
  const pairs = [
    { name: 'environment', value: 'SK=sk_live_1 DIR=/var/lib/shop DSN=https://abc123@errors.example/1' },
    { name: 'health-check', value: "curl -H 'Authorization: Bearer ey.J.x' localhost" },
  ];
  expect(withoutEchoes('sk_live_1 /var/lib/shop abc123 ey.J.x', echoesIn(pairs))).toBe(
    '****** /var/lib/shop ****** ******',
  );
});

test.each(['params passwd="Zebra a\\"Zebra" x=1', '{"api_key": "Zebra"}', 'AWS_ACCESS_KEY=Zebra', 'password: Zebra'])(
  'a labelled secret is masked in the log line %s',
  (line) => expect(withoutLoggedSecrets(line)).not.toContain('Zebra'),
);

test.each([
  [
    "configure|primitive|db|Dummy|params|passwd=k'9$ Horse|user=Horse",
    'configure primitive db Dummy params passwd=****** user=Horse',
  ],
  ['configure|primitive|db|Dummy|params|$p:passwd=x', 'configure primitive db Dummy params $p:passwd=******'],
  ['configure|set|db.passwd|x', 'configure set db.passwd ******'],
  ['configure|set|token-server.port|80', 'configure set token-server.port 80'],
  ['resource|param|app|set|environment|A=1 B=2', "resource param app set environment A='****** B=******'"],
  ['resource|secret|db|set|other|x', 'resource secret db set other ******'],
  ['configure|alert|a|systole:webhook|to|https://chat.example/x', 'configure alert a systole:webhook to ******'],
  ['configure|xml|<nvpair name="passwd"|value="x"/>', 'configure xml ****** ******'],
  [
    'service|set|passwords|--env|A=b c|--env=D=e|--disk|n1=/dev/vdb',
    'service set passwords --env A=****** --env=D=****** --disk n1=/dev/vdb',
  ],
  ['service|add|a|--check|SK=x curl -H A:b', "service add a --check SK='****** curl -H A:******'"],
])('the command %s is recorded as %s', (words, recorded) => {
  expect(maskedCommand(words.split('|'))).toBe(recorded);
  expect(maskCommandLine(recorded)).toBe(recorded);
});

test('a line in an error message keeps its columns, even with an unclosed quote', () => {
  expect(maskInPlace(`params x=1 passwd="a b" token='c d`)).toBe('params x=1 passwd=***** token=****');
});

test('a masked CIB has no private parameter, no container variable, and no digest that would confirm a guess', () => {
  const record = (id: string, secure: string): string => `<lrm_resource id="${id}" class="ocf" provider="a" type="b">
    <lrm_rsc_op id="${id}_last_0" operation="start" call-id="1" rc-code="0" op-status="0" interval="0"
      op-digest="all-${id}" op-secure-params="${secure}" op-secure-digest="rest-${id}"/></lrm_resource>`;
  const primitive = (
    id: string,
    name: string,
    value: string,
  ): string => `<primitive id="${id}" class="ocf" provider="a" type="b">
    <instance_attributes id="${id}-p"><nvpair id="${id}-v" name="${name}" value="${value}"/></instance_attributes></primitive>`;
  const imported = importCib(`<cib><configuration><resources>
    ${primitive('db', 'sesame', 'Zebra')}${primitive('app', 'environment', 'A=Zebra')}${primitive('ip', 'sesame', 'plain')}
    <bundle id="b"><docker image="i" options="-e A=Zebra"/></bundle></resources></configuration>
    <status><node_state id="1" uname="n1"><lrm id="1"><lrm_resources>
    ${record('db', ' sesame ')}${record('app', ' password ')}${record('ip', ' password ')}
    </lrm_resources></lrm></node_state></status></cib>`);
  if (!imported.ok) throw new Error(JSON.stringify(imported.error));
  const kept = JSON.stringify(maskCib(imported.value.cib)).match(/Zebra|plain|(?:all|rest)-\w+/g);
  expect(kept).toEqual(['plain', 'rest-db', 'all-ip', 'rest-ip']);
});

test('edits and conflicts show values, but no secrets', () => {
  const cibWith = (text: string, ...more: readonly string[]): Cib => {
    const pairs = [
      { id: 'a', name: 'passwd', value: `Zebra-${text}` },
      { id: 'b', name: 'host', value: text },
    ];
    const recipients = ['first', ...more].map((id) => ({
      id,
      value: `https://Zebra/${text}`,
      meta: [],
      parameters: [],
    }));
    const alerts = [{ id: 'chat', path: 'systole:webhook', meta: [], parameters: [{ id: 'p', pairs }], recipients }];
    return { ...emptyCib, configuration: { ...emptyCib.configuration, alerts } };
  };
  const [before, after] = [cibWith('old'), cibWith('new', 'second')];
  const change = diff(before, after);
  const words = (data: unknown) => JSON.stringify(data).match(/Zebra|old|new|other/g);
  expect(words(maskEdits(change.edits, before, after))).toEqual(['old', 'new']);
  expect(words(applyChange(cibWith('other', 'second'), change))).toEqual(['old', 'other']);
});

test.for([
  ['Python', String.raw`P\u00e4/\ud83d\ude00&1`],
  ['PHP', String.raw`P\u00e4\/\ud83d\ude00&1`],
  ['Go', String.raw`Pä/😀\u00261`],
  ['Python, inside a JSON log record', String.raw`P\\u00e4/\\ud83d\\ude00&1`],
] as const)('a known secret is removed from the JSON of %s', ([, text]) => {
  expect(withoutEchoes(text, secretsIn({ name: 'passwd', value: 'Pä/😀&1' }))).toBe('******');
});

test.for([
  ['curl admin:Zebra@localhost:8080/?k=Zebra', 'curl admin:******@localhost:8080/?k=******'],
  ['curl localhost/health?k=Zebra', 'curl localhost/health?k=******'],
  ['run nginx:1.27@sha256:0a1b', 'run nginx:1.27@sha256:0a1b'],
  ['rsync anna@backup:/srv mailto:anna@example.org', 'rsync anna@backup:/srv mailto:anna@example.org'],
] as const)('a URL needs no scheme to be masked: %s', ([command, masked]) => {
  expect(maskValue('health-check', command)).toBe(masked);
});

test('a secret stays masked in a log after it has been replaced, or its resource deleted', () => {
  const configured = (id: string, environment: string): Cib['configuration'] => ({
    ...emptyCib.configuration,
    resources: [
      {
        kind: 'primitive',
        id,
        agent: { class: 'ocf', provider: 'systole', type: 'command' },
        parameters: [{ id: `${id}-set`, pairs: [{ id: `${id}-env`, name: 'environment', value: environment }] }],
        meta: [],
        utilization: [],
        operations: { list: [] },
      },
    ],
  });
  const cib = { ...emptyCib, configuration: configured('app', 'A=Zebra-3') };
  const earlier = [configured('app', 'DB=postgres://a:Zebra%212@db/x'), configured('old', 'A=Zebra-1')];
  expect(withoutEchoes('Zebra-1 Zebra!2 Zebra-3 app', echoesInHistory(cib, earlier))).toBe('****** ****** ****** app');
});

test.for([
  ['app --password=******  --token ****** --workers 4', "app --password='a b'  --token t --workers 4"],
  ['app --token ******', 'app --token t'],
  ['app --secret=******', undefined],
  ['echo ******', undefined],
])('the masks in the edited command "%s" keep their secrets', ([entered = '', meant]) => {
  expect(commandWithKeptSecrets('command', entered, ["app --password='a b' --token t --workers 2"])).toBe(meant);
});
