/**
 * Masks the secrets that another program repeats in its output. Such text has no structure, so it is searched. Our own output is
 * rendered from masked data instead (`secrets/structure.ts`); `test/tidy/secrets.test.ts` lists the callers.
 */
import type { Cib } from './model/cib.ts';
import type { Configuration } from './model/configuration.ts';
import { escapeXml } from './xml/writer.ts';
import { hidden, type Mask, reveal, Secret } from './secret-values/secret.ts';
import { maskCib, maskSecrets } from './secrets/structure.ts';
import { isPlainSetting, isSecretName, maskValue, secretNamePattern as secretName } from './secret-values/values.ts';

/** Values that explain a failure, and cannot be secrets: short words, numbers, addresses, paths, and common settings. */
const harmlessValue =
  /^(?:.{0,5}|[\d.]{1,15}:\d+|\d{1,3}(?:\.\d{1,3}){3}|(?:\/[a-z\d_.-]+)+\/?|\w+:\/\/[\w.:-]+\/?|localhost(?::\d+)?|production|staging|development|warning|notice|enabled|disabled|\w+\.UTF-8)$/;

const percentDecoded = (text: string): string =>
  text.replaceAll(/%([0-7][\da-f])/gi, (_, hex: string) => String.fromCodePoint(Number.parseInt(hex, 16)));

/** What a program may print of a secret. Of a URL with a password, the rest stays readable. */
function partsOf(secret: Secret): readonly string[] {
  const text = reveal(secret);
  const inner = [...text.matchAll(passwordInUrl)].flatMap(([, , password = '']) => [
    password,
    percentDecoded(password),
  ]);
  if (!secret.isCredential && (inner.length > 0 || harmlessValue.test(text))) return inner;
  const token = /^(?:Bearer|Basic|Token) (.+)|:\/\/([^\s/:@]+)@/i.exec(text);
  return [text, percentDecoded(text), ...inner, ...(token === null ? [] : [token[1] ?? token[2] ?? ''])];
}

/** A secret that equals a word of the masked data is left out: masking that word everywhere would tell every reader the secret. */
function echoesOf(maskWith: (mask: Mask) => unknown): readonly Secret[] {
  const found: string[] = [];
  const masked = maskWith((secret) => {
    found.push(...partsOf(secret));
    return hidden;
  });
  if (found.length === 0) return [];
  const visible = new Set<string>();
  JSON.stringify(masked, (key, value: unknown) => {
    // The output of an agent is what may have to be masked.
    if (key === 'status') return undefined;
    if (typeof value === 'string') for (const word of value.split(/[\s=,:/@'"]+/)) visible.add(word);
    return value;
  });
  return [...new Set(found).difference(visible)].map((text) => new Secret(text));
}

/** The secrets of a configuration, or of a part of one, to search for. */
export const echoesIn = (data: unknown): readonly Secret[] => echoesOf((mask) => maskSecrets(data, mask));

/** Includes the parameters that the agents mark as private. */
export const echoesInCib = (cib: Cib): readonly Secret[] => echoesOf((mask) => maskCib(cib, { mask }));

/** A log outlives the configuration, so this adds the secrets of every `earlier` version of a resource. */
export function echoesInHistory(cib: Cib, earlier: Iterable<Configuration>): readonly Secret[] {
  // Configurations share the resources that have not changed, so each version is read once.
  const versions = new Set([cib.configuration, ...earlier].flatMap(({ resources }) => resources));
  const all = { ...cib, configuration: { ...cib.configuration, resources: [...versions] } };
  return distinctSecrets([...echoesInCib(cib), ...echoesInCib(all)]);
}

/** The same for an agent's parameters. `isPrivate` selects those that its metadata or the configuration marks as private. */
export const secretParameters = (
  parameters: Readonly<Record<string, string>>,
  isPrivate: (name: string) => boolean = () => false,
): readonly Secret[] =>
  echoesIn(Object.entries(parameters).map(([name, value]) => ({ name: isPrivate(name) ? 'password' : name, value })));

/** The same for the variables of an environment file. A value that is part of the `service`'s name is no secret. */
export const secretVariables = (variables: Readonly<Record<string, string>>, service: string): readonly Secret[] =>
  Object.entries(variables).flatMap(([name, value]) =>
    isPlainSetting(name, value) || (!isSecretName(name) && service.includes(value))
      ? []
      : [...new Set(partsOf(new Secret(value, isSecretName(name))))].map((text) => new Secret(text)),
  );

export const distinctSecrets = (secrets: readonly Secret[]): readonly Secret[] => [
  ...new Map(secrets.map((secret) => [reveal(secret), secret])).values(),
];

/** Minimum length of a secret that is searched for. Shorter values would match too many words. */
const searchedLengthMin = 4;

const passwordInUrl = /(:\/\/[^\s/:@]*:)([^\s/]+)(?=@)/g;
/** A user name of this length is an access token. */
const tokenInUrl = /(https?:\/\/)[\w.~%-]{16,}(?=@)/gi;
const option = /(?<![\w.-])([\w.-]+)=([^\s,;&]+)/g;
const passwordArgument =
  /(--(?:password|passwd|pass|token|secret) +|\b(?:mysql|mariadb)[\w-]{0,16} (?:[^;|&\n]{0,200}? )?-p|\b(?:redis|valkey)-cli (?:[^;|&\n]{0,200}? )?-a +|\bsshpass -p *|\bipmitool (?:[^;|&\n]{0,200}? )?-P *|\bcurl (?:[^;|&\n]{0,200}? )?(?:-u|--user) +[^\s:]{0,256}:)(?:'[^']+'|"[^"]+"|[^\s;|&'"-][^\s;|&'"]*)/g;

const unicodeEscaped = (text: string, pattern: RegExp): string =>
  text.replaceAll(pattern, (unit) => `\\u${unit.codePointAt(0)?.toString(16).padStart(4, '0')}`);

/** How JavaScript, Python, PHP and Go write a string in JSON by default. */
function inJson(value: string): readonly string[] {
  const plain = JSON.stringify(value).slice(1, -1);
  const ascii = unicodeEscaped(plain, /[^ -~]/g);
  return [...new Set([plain, ascii, ascii.replaceAll('/', String.raw`\/`), unicodeEscaped(plain, /[<>&]/g)])];
}

/** Masks known secrets, including their JSON-, XML- and URL-escaped forms. */
export function withoutEchoes(output: string, secrets: readonly Secret[]): string {
  const forms = secrets
    .map(reveal)
    .filter((value) => value.length >= searchedLengthMin && !/^(?:true|false|\d{1,5})$/i.test(value))
    .flatMap((value) => [
      value,
      ...inJson(value),
      ...inJson(value).flatMap(inJson),
      escapeXml(value),
      encodeURIComponent(value.toWellFormed()),
    ]);
  return [...new Set(forms)]
    .toSorted((a, b) => b.length - a.length)
    .reduce((rest, form) => rest.replaceAll(form, hidden), output);
}

const quotedAssignment = new RegExp(
  `(\\b${secretName}=)(?:\\\\?"(?:[^"\\\\]|\\\\[^"]|\\\\"(?=[^\\s,}]))*"?|'[^']*')`,
  'gi',
);
const jsonField = new RegExp(`("${secretName}":\\s*")(?:[^"\\\\]|\\\\.)*`, 'gi');

/** `password: value` and `Authorization: Bearer value`, but not `/etc/passwd: busy` or `credentials: No such process`. */
const labelledSecret = new RegExp(
  `((?<![\\w./-])${secretName}\\s*(?::|=)\\s+(?:(?:basic|bearer)\\s+)?)(?!no such |permission denied)(?:"[^"]*"|'[^']*'|\\S+)`,
  'gi',
);

/** Also masks the credentials that a program has from elsewhere, in URLs, options and command lines. */
export const withoutCredentials = (output: string, secrets: readonly Secret[]): string =>
  // Known values first: a pattern would cut one that contains a space in two.
  [passwordInUrl, tokenInUrl, passwordArgument]
    .reduce((rest, pattern) => rest.replace(pattern, `$1${hidden}`), withoutEchoes(output, secrets))
    .replace(option, (whole, name: string, value: string) =>
      isSecretName(name) ? `${name}=${maskValue(name, value)}` : whole,
    );

/** For a line of a log, where secrets also appear after a label. It is too slow for long lines. */
export const withoutLoggedSecrets = (line: string): string =>
  withoutCredentials(
    [quotedAssignment, jsonField].reduce((rest, pattern) => rest.replace(pattern, `$1${hidden}`), line),
    [],
  ).replace(labelledSecret, `$1${hidden}`);
