/**
 * Identifies and masks secrets. Structured data is masked before it is printed, so quoting and escaping cannot hide a
 * secret from the mask. Free text, such as an agent's output, is searched for the values found in the structured data.
 */
import { escapeXml } from '../xml/writer.ts';

/** The text that replaces a secret. */
export const hidden = '******';

/** Source of a case-insensitive pattern for secret names that are recognized even in free text. */
export const secretNamePattern = String.raw`[\w.-]*(?:(?:passw|passphrase|passcode|pwd|secret|token|community|private_?key|api_?key|access_?key|credential|authorization)[\w-]*|(?<!by|com|sur)pass|bindpw|psk|masterauth)`;

/** Names ending in `key` are too common in free text, but a parameter with such a name usually holds a secret. */
const secretName = new RegExp(`^(?:${secretNamePattern}|[\\w.-]+key|(?:.*[_.-])?(?:pass|pw|pin)(?:[_.-].*)?)$`, 'i');

export const isSecretName = (name: string): boolean => secretName.test(name);

/** The password in a URL, and the value in a list of options such as `user=a,password=b`. */
const passwordInUrl = /(:\/\/[^\s/:@]*:)([^\s/]+)(?=@)/g;
const option = /(?<![\w.-])([\w.-]+=)([^\s,;&]+)/g;

/** A password on a command line: after an option with such a name, or after the short option of a common client. */
const passwordArgument =
  /(--(?:password|passwd|pass|token|secret) +|\b(?:mysql|mariadb)[\w-]{0,16} (?:[^;|&\n]{0,200}? )?-p|\b(?:redis|valkey)-cli (?:[^;|&\n]{0,200}? )?-a +|\bsshpass -p *|\bipmitool (?:[^;|&\n]{0,200}? )?-P *|\bcurl (?:[^;|&\n]{0,200}? )?(?:-u|--user) +[^\s:]{0,256}:)('[^']+'|"[^"]+"|[^\s;|&'"-][^\s;|&'"]*)/g;

type Replace = (secret: string) => string;

/**
 * Masks the secrets in a parameter or attribute value. `lrm://` is not masked, because it only refers to a secret
 * stored on the node.
 */
export function maskValue(name: string, value: string, replace: Replace = () => hidden): string {
  if (value === '' || value.startsWith('lrm://')) return value;
  if (isSecretName(name)) return replace(value);
  return value
    .replace(passwordInUrl, (_, start: string, password: string) => `${start}${replace(password)}`)
    .replace(passwordArgument, (_, start: string, password: string) => `${start}${replace(password)}`)
    .replace(option, (whole, start: string, inner: string) =>
      isSecretName(start.slice(0, -1)) ? `${start}${replace(inner)}` : whole,
    );
}

/** Masks a webhook URL entirely, because anyone who knows it can post to it. */
function maskRecipient(recipient: unknown, replace: Replace): unknown {
  if (!isRecord(recipient) || typeof recipient['value'] !== 'string') return recipient;
  const { value } = recipient;
  return { ...recipient, value: /^https?:\/\//i.test(value) ? replace(value) : maskValue('', value, replace) };
}

const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null;

/** Masks the secrets in the name-value pairs and alert recipients of a CIB or any part of one. */
export function maskSecrets<T>(data: T, replace: Replace = () => hidden): T {
  if (Array.isArray(data)) return data.map((element: unknown) => maskSecrets(element, replace)) as T;
  if (!isRecord(data)) return data;
  const { name, value } = data;
  if (typeof name === 'string' && typeof value === 'string') return { ...data, value: maskValue(name, value, replace) };
  const fields = Object.entries(data).map(([key, field]) => {
    // A procedure's input is JSON in a string, and may contain changes of parameters.
    if (key === 'input' && 'progress' in data) return [key, hidden];
    const masked = maskSecrets(field, replace);
    const isRecipients = key === 'recipients' && Array.isArray(masked);
    return [key, isRecipients ? masked.map((recipient) => maskRecipient(recipient, replace)) : masked];
  });
  return Object.fromEntries(fields) as T;
}

/** The values that `maskSecrets` would replace. */
export function secretsIn(data: unknown): readonly string[] {
  const found = new Set<string>();
  maskSecrets(data, (secret) => {
    found.add(secret);
    for (const [, , password = ''] of secret.matchAll(passwordInUrl)) found.add(password);
    return hidden;
  });
  return [...found];
}

/**
 * The secret values among an agent's parameters. `isPrivate` selects the parameters that the agent's metadata or the
 * configuration marks as private.
 */
export const secretParameters = (
  parameters: Readonly<Record<string, string>>,
  isPrivate: (name: string) => boolean = () => false,
): readonly string[] =>
  Object.entries(parameters).flatMap(([name, value]) => (isPrivate(name) ? [value] : secretsIn({ name, value })));

const percentDecoded = (text: string): string =>
  text.replaceAll(/%([0-7][\da-f])/gi, (_, hex: string) => String.fromCodePoint(Number.parseInt(hex, 16)));

/** Values that explain a failure, and cannot be secrets: short words, numbers, addresses, paths, and common settings. */
const harmlessValue =
  /^(?:.{0,5}|[\d.]{1,15}:\d+|\d{1,3}(?:\.\d{1,3}){3}|(?:\/[a-z\d_.-]+)+\/?|\w+:\/\/[\w.:-]+\/?|localhost(?::\d+)?|production|staging|development|warning|notice|enabled|disabled|\w+\.UTF-8)$/;

/**
 * The values of an environment file that must be masked. A variable's name says little, so these are all that are not evidently
 * harmless, or part of the `service`'s name. Of a URL with a password, the rest stays readable.
 */
export const secretVariables = (variables: Readonly<Record<string, string>>, service: string): readonly string[] =>
  Object.entries(variables).flatMap(([name, value]) => {
    const passwords = [...value.matchAll(passwordInUrl)].map(([, , password = '']) => percentDecoded(password));
    const isSecret = passwords.length === 0 && !harmlessValue.test(value) && !service.includes(value);
    return [...secretsIn({ name, value }), ...passwords, ...(isSecret ? [value] : [])];
  });

/** Minimum length of a secret that is searched for in free text. Shorter values would match too many words. */
const searchedLengthMin = 4;

/** Masks known secrets in free text, including their JSON-, XML- and URL-escaped forms. */
export function withoutValues(text: string, secrets: readonly string[]): string {
  const inJson = (value: string): string => JSON.stringify(value).slice(1, -1);
  const forms = secrets
    .filter((value) => value.length >= searchedLengthMin && !/^(?:true|false|\d{1,5})$/i.test(value))
    .flatMap((value) => [
      value,
      inJson(value),
      inJson(inJson(value)),
      escapeXml(value),
      encodeURIComponent(value.toWellFormed()),
    ]);
  return [...new Set(forms)]
    .toSorted((a, b) => b.length - a.length)
    .reduce((rest, form) => rest.replaceAll(form, hidden), text);
}
