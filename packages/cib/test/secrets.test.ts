import { expect, test } from 'vitest';
import { isSecretName, maskSecrets, maskValue, secretsIn, secretVariables, withoutValues } from '../src/index.ts';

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
  expect(secretsIn(alert)).toEqual(['x', 'https://anna:Zebra@chat.example/?a=1&sig=2', 'Zebra']);
});

test('a known secret is removed from text in its escaped forms too', () => {
  const text = 'a&b "c" | a&amp;b &quot;c&quot; | a&b \\"c\\" | a%26b%20%22c%22';
  expect(withoutValues(text, ['a&b "c"'])).toBe('****** | ****** | ****** | ******');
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
  expect(secretVariables({ [name]: value }, 'webshop.service')).toEqual(secrets);
});
