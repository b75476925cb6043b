/**
 * The places in a value that hold secrets: the whole of a password parameter, the values in an environment, and, in any other
 * value, the credentials and queries of URLs and the headers, variables and passwords of a command line. Each value is parsed on
 * its own, so neither quoting nor the spelling of a secret affects what is masked.
 */
import { hidden, type Mask, Secret } from './secret.ts';
import { mapWords, quotedWord } from './words.ts';

/** Source of a case-insensitive pattern for the names of password parameters that are recognized even in free text. */
export const secretNamePattern = String.raw`[\w.-]*(?:(?:passw|passphrase|passcode|pwd|secret|token|community|private_?key|api_?key|access_?key|credential|authorization)[\w-]*|(?<!by|com|sur)pass|bindpw|psk|masterauth)`;

/** Names ending in `key` are too common in free text, but a parameter with such a name usually holds a secret. */
const secretName = new RegExp(
  `^(?:${secretNamePattern}|[\\w.-]+key|(?:.*[_.-])?(?:(?:pass|pw|pin)(?:[_.-].*)?|headers?|cookie|bearer))$`,
  'i',
);

/** Whether a parameter or an option is a password parameter. Few agents declare that in their metadata. */
export const isSecretName = (name: string): boolean => secretName.test(name);

/** Whether a parameter is a list of `NAME=VALUE` words. */
export const isEnvironmentName = (name: string): boolean =>
  /^(?:.*[_-])?env(?:s|ironment|_?vars|_?variables)?$/i.test(name);

/** The meta attribute with the `settings` of a database, as `NAME=VALUE` words. */
export const settingsMetaName = 'server-settings';

/** Any variable may be a secret, so only ports, addresses and well-known settings keep their values. */
export const isPlainSetting = (name: string, value: string): boolean =>
  !isSecretName(name) &&
  (/^(?:true|false|\d{1,3}(?:\.\d{1,3}){3})$/.test(value) ||
    (/(?:^|_)(?:PORT|HOST|ENV|LEVEL|MODE|WORKERS|THREADS|TIMEOUT|DEBUG|TZ|LANG)$/.test(name) &&
      /^[\w./-]+$/.test(value)));

/** Agents and `mount` take the place of their credentials under this name. */
const isCredentialsPath = (name: string, value: string): boolean =>
  name === 'credentials' && /^(?:\/[\w.-]+){2,}\/?$/.test(value);

const asHidden: Mask = () => hidden;

/** Masks the secrets in a parameter or attribute. `lrm://` only refers to a secret that is stored on the node. */
export function maskValue(name: string, value: string, mask: Mask = asHidden): string {
  if (value === '' || value.startsWith('lrm://') || isCredentialsPath(name, value)) return value;
  if (isSecretName(name)) return mask(new Secret(value, true, name));
  if (name === settingsMetaName) return mapWords(value, (words) => words.map((word) => maskSetting(word, mask)));
  if (isEnvironmentName(name) && value.includes('='))
    return mapWords(value, (words) => words.map((word) => maskVariable(word, mask)));
  return maskScript(value, mask, /^commands?$/.test(name) ? unlessReference : quotedWord);
}

/** In a shell command, `password=$NAME` only refers to a secret. */
const unlessReference = (masked: string, written: string): string =>
  /^(?:[\w.-]+=)?("?)\$(?:[A-Z_][A-Z\d_]*|\{[A-Z_][A-Z\d_]*\})\1$/.test(written) ? written : quotedWord(masked);

/** Masks the value of `NAME=VALUE`, unless it is a plain setting. Any other word is masked entirely, since it may be the rest of a value. */
export function maskVariable(word: string, mask: Mask = asHidden): string {
  const name = /^\w+=/.exec(word)?.[0] ?? '';
  const value = word.slice(name.length);
  if (value === '' || (name !== '' && isPlainSetting(name.slice(0, -1), value))) return word;
  return name + mask(new Secret(value, isSecretName(name.slice(0, -1)), name));
}

/** The rules of a Redis user contain its passwords. */
export const isSecretSetting = (name: string): boolean => isSecretName(name) || name.startsWith('user.');

/** Masks the secrets in one `NAME=VALUE` of a database's settings. */
export function maskSetting(word: string, mask: Mask = asHidden): string {
  const [, name, value = ''] = /^([\w.-]+)=(.*)$/s.exec(word) ?? [];
  if (name === undefined) return mask(new Secret(word));
  if (value === '' || /^password_encryption$|password_(?:check|errors|lifetime)/.test(name)) return word;
  return `${name}=${isSecretSetting(name) ? mask(new Secret(value, true, name)) : maskScript(value, mask)}`;
}

/** Most values are plain words, which need no parsing. */
const maskScript = (text: string, mask: Mask, spell?: typeof unlessReference): string =>
  /[\s=:]/.test(text) ? mapWords(text, (words) => maskCommands(words, mask), spell) : text;

/** The options with which common clients take a password. The value may be attached, or be the next word. */
const passwordOptions: readonly (readonly [program: RegExp, option: RegExp])[] = [
  [/^(?:mysql|mariadb)[\w-]*$/, /^-p(?=.)/],
  [/^(?:redis|valkey)-cli$/, /^-a$/],
  [/^(?:sshpass|mongo|mongosh)$/, /^-p/],
  [/^ipmitool$/, /^-P/],
  [/^ldap\w+$/, /^-w/],
  [/^snmp\w+$/, /^-[cAX]/],
  [/^curl$/, /^(?:-[fiIkLsSv]*[uUb]|--(?:proxy-)?user(?:=|$))/],
];

const headerOption = /^(?:-[fiIkLsSv]*H|--(?:proxy-)?header(?:=|$))/;
const variableOption = /^(?:-[eE]$|--(?:set)?env(?:=|$))/;

function maskCommands(words: readonly string[], mask: Mask): readonly string[] {
  const isAssignment = (word: string): boolean => /^\w+=/.test(word);
  const lastCommand = words.findLastIndex((word) => !isAssignment(word));
  let passwordOption: RegExp | undefined;
  let assigns: 'any' | 'before a command' | undefined = 'before a command';
  return words.map((whole, index) => {
    const [, word = '', operator = ''] = /^(.*?)(;?|&&?|\|\|?)$/s.exec(whole) ?? [];
    const isVariable = assigns === 'any' || (assigns !== undefined && /^[A-Z_]/.test(word) && index < lastCommand);
    const masked =
      isVariable && isAssignment(word)
        ? maskVariable(word, mask)
        : maskArgument(word, words[index - 1] ?? '', passwordOption, mask);
    const program = word.slice(word.lastIndexOf('/') + 1);
    passwordOption = passwordOptions.find(([name]) => name.test(program))?.[1] ?? passwordOption;
    if (operator !== '') [assigns, passwordOption] = ['before a command', undefined];
    else if (['env', 'export', 'sudo'].includes(program)) assigns = 'any';
    else if (!isAssignment(word) && !word.startsWith('-')) assigns = undefined;
    return masked + operator;
  });
}

function maskArgument(word: string, previous: string, passwordOption: RegExp | undefined, mask: Mask): string {
  /** Splits the word into the option, if that is attached, and the option's value. */
  const valueOf = (option: RegExp | undefined): readonly [string, string] | undefined => {
    if (option?.exec(previous)?.[0] === previous && !previous.endsWith('=')) return ['', word];
    const start = option?.exec(word)?.[0];
    return start === undefined || start === word ? undefined : [start, word.slice(start.length)];
  };
  if (word === '') return word;
  const password = valueOf(passwordOption);
  if (password !== undefined) {
    const user = /u|U/.test(password[0] || previous) ? (/^[^:]+:(?=.)/.exec(password[1])?.[0] ?? '') : '';
    return password[0] + user + mask(new Secret(password[1].slice(user.length)));
  }
  const [start, line] = valueOf(headerOption) ?? (looksLikeHeader.test(word) ? ['', word] : ['', '']);
  const [, header, content = ''] = /^([\w-]+:(?!\/\/)\s*)(\S.*)$/s.exec(line) ?? [];
  if (header !== undefined) return start + header + mask(new Secret(content, false));
  const variable = valueOf(variableOption);
  if (variable?.[1].includes('=') === true) return variable[0] + maskVariable(variable[1], mask);
  if (headerOption.test(word) || headerOption.test(previous)) return maskUrls(word, mask);
  if (/^--?[\w-]{2,}$/.test(previous) && !word.startsWith('-') && isSecretName(previous.replace(/^-+/, '')))
    return mask(new Secret(word));
  const isScript = /\s/.test(word) && !isSecretName(/^-*([\w.-]+)=/.exec(word)?.[1] ?? '');
  return isScript ? maskScript(word, mask) : maskOptions(word, mask);
}

/** A header that is passed without a known option. */
const looksLikeHeader = /^(?:(?:X-[\w-]+|[\w-]*(?:Authorization|Cookie|Token|Key)):|[A-Z]\w*(?:-\w+)+: )/;

/** A password in a list such as `user=a,password=b` extends to the next option. */
const maskOptions = (word: string, mask: Mask): string =>
  word
    .split(/(?<=[,;])(?=[\w.-]+=)/)
    .map((option) => {
      const [, start = '', name = '', value = '', end = ''] = /^(-*([\w.-]+)=)(.+?)([,;]?)$/s.exec(option) ?? [];
      return isSecretName(name) ? start + mask(new Secret(value)) + end : maskUrls(option, mask);
    })
    .join('');

/** Clients such as curl accept `USER:PASSWORD@HOST` and `HOST/PATH?QUERY`. An image's digest and a mail address look similar. */
const urlWithoutScheme = /^(?!mailto:|.*@sha\d+:)(?:[\w.%-]+:[^/]+@[\w[]|[\w.:[\]-]+(?:\/[^?]*)?\?[\w.%[\]-]+=)/;

/** A user name without a password is an access token, except for SSH. Any value in a query may be a key or a signature. */
function maskUrls(word: string, mask: Mask): string {
  const scheme = /^.*?:\/\//s.exec(word)?.[0] ?? (urlWithoutScheme.test(word) ? '' : undefined);
  const [, credentials, rest = ''] = /^(?:([^/:]*:(?!\d*\/).*|[^/]+)@)?(.*)$/s.exec(word.slice(scheme?.length)) ?? [];
  const query = (text: string): string =>
    text.replaceAll(/([?&]([\w.%[\]-]+)=)([^&]+)/g, (whole, start: string, name: string, value: string) =>
      scheme !== undefined || isSecretName(name) ? start + mask(new Secret(value, isSecretName(name))) : whole,
    );
  if (scheme === undefined) return query(word);
  if (credentials === undefined) return scheme + query(rest);
  const user = /^[^:]*:(?=.)/s.exec(credentials)?.[0] ?? (scheme.endsWith('ssh://') ? credentials : '');
  const secret = credentials.slice(user.length);
  return `${scheme}${user}${secret === '' ? '' : mask(new Secret(secret))}@${query(rest)}`;
}
