import { emptyConfiguration } from '@systole/cib';
import { expect, test } from 'vitest';
import { configured } from '../../diagnostics/test/support.ts';

// In quadratic time, this takes minutes.
test('a rule can have tens of thousands of terms, each with an ID of its own', () => {
  const terms = Array.from({ length: 30_000 }, (_, index) => `#uname eq n${index}`);
  const script = `primitive web Dummy\nlocation l web rule 1: ${terms.join(' or ')}`;
  const [location] = configured(script, emptyConfiguration).constraints;

  const expressions = location?.kind === 'location' ? location.rules[0]?.expressions : undefined;
  expect(expressions?.at(-1)).toMatchObject({ id: 'l-rule-expression-29999', value: 'n29999' });
});
