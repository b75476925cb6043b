/** Validates the value of `health-check`: a URL with options, or a shell command. */
import { invalid, type Parsed, type ValueType } from './value-types.ts';

const forms = 'write http://localhost:8080/health, tcp://localhost:8080 or a shell command';
const httpOption = /^(?:status=\d{3}(?:-\d{3})?(?:,\d{3}(?:-\d{3})?)*|(?:contains|host)=.+)$/;

function parse(value: string): Parsed<string> {
  const [first = '', ...options] = value.trim().split(/\s+/);
  // No command begins with a bare port, or with a host or scheme and a colon.
  if (!/^(?:\d+$|[\w.[\]-]*:)/.test(first)) return { value };
  const url = /^(?:https?|tcp):\/\//.test(first) ? URL.parse(first) : null;
  if (url === null) return invalid('is not an HTTP, HTTPS or TCP URL', forms);
  if (url.protocol === 'tcp:')
    return Number(url.port) > 0 && /^tcp:\/\/[^/@]+:\d+$/.test(value.trim())
      ? { value }
      : invalid('is not of the form tcp://HOST:PORT', forms);
  const unknown = options.find((option) => !httpOption.test(option));
  return unknown === undefined
    ? { value }
    : invalid(`has the invalid option "${unknown}"`, 'use status=200-299,401, contains=PATTERN or host=NAME');
}

export const healthCheck: ValueType<string> = { kind: 'text', description: 'URL or shell command', parse };
