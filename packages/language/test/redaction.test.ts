import { secretsIn, withoutSecrets } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { configured } from '../../diagnostics/test/support.ts';

describe('a report', () => {
  test('contains no secrets in any notation', () => {
    const text = [
      '<nvpair id="x" name="password" value="hunter2"/>',
      '<nvpair value="hunter2" id="x" name="snmp_community"/>',
      'params username=admin passwd="hunter2 a\\"b" secret_token=hunter2 \\',
      '{"name":"login_password","value":"hunter2"}',
      '{"api_key": "hunter2"}',
      'resource param db set passwd hunter2',
      'configure set db.passwd hunter2',
      '{"text":"CIB by root: configure primitive x params passwd=\\"hunter2\\" y=1"}',
      '{"text":"{\\"name\\":\\"passwd\\",\\"value\\":\\"hunter2\\"}"}',
      'AWS_ACCESS_KEY=hunter2',
    ].join('\n');
    expect(withoutSecrets(text)).not.toContain('hunter2');
    expect(withoutSecrets(text)).toContain('username=admin');
  });
});

test('has every occurrence of a configured secret value redacted', () => {
  const configuration = configured('primitive x Dummy params passwd="hun ter2" user=root token=lrm://');
  expect(secretsIn(configuration)).toEqual(['hun ter2']);
  expect(withoutSecrets('login with hun ter2 failed; user=root', secretsIn(configuration))).toBe(
    'login with ****** failed; user=root',
  );
});

test('treats a webhook URL as a secret', () => {
  const configuration = configured(
    'alert chat systole:webhook to https://chat.example.com/hooks/abc\nalert a /bin/a to me',
  );
  expect(secretsIn(configuration)).toEqual(['https://chat.example.com/hooks/abc']);
});
