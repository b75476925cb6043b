/** Validates the value of `health-check` with the checker's own parser, and rejects likely mistakes that it would run. */
import { parseHealthCheck } from '@systole/ra/health-check-attribute';
import { invalid, type Parsed, type ValueType } from './value-types.ts';

const forms = 'write http://localhost:8080/health, tcp://localhost:8080 or a shell command';
const httpOptions = 'use status=200-299,401, contains=PATTERN or host=NAME';

function parse(value: string): Parsed<string> {
  const [first = '', ...options] = value.trim().split(/\s+/);
  // No command begins with a bare port, or with a host or scheme and a colon.
  if (!/^(?:\d+$|[\w.[\]-]*:)/.test(first)) return { value };
  if (!/^(?:https?|tcp):\/\//.test(first) || !URL.canParse(first))
    return invalid('is not an HTTP, HTTPS or TCP URL', forms);
  const isTcp = first.startsWith('tcp:');
  if (isTcp && !/^tcp:\/\/[^/@]+:\d+$/.test(value.trim())) return invalid('is not of the form tcp://HOST:PORT', forms);
  // The checker has more options, for load balancers.
  const unknown = isTcp ? undefined : options.find((option) => !/^(?:status|contains|host)=./.test(option));
  if (unknown !== undefined) return invalid(`has the invalid option "${unknown}"`, httpOptions);
  const parsed = parseHealthCheck(value);
  if (parsed.kind === 'invalid') return invalid(`is invalid: ${parsed.problem}`, isTcp ? forms : httpOptions);
  if (parsed.kind === 'command' || parsed.warning === undefined) return { value };
  return { value, problem: { level: 'warning', ...parsed.warning } };
}

export const healthCheck: ValueType<string> = { kind: 'text', description: 'URL or shell command', parse };
