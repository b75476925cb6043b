/**
 * Removes secrets from free text, such as commands and logs. Data that has a structure is masked by it instead (`maskSecrets` in
 * `secrets.ts`), which also yields the known values. The patterns here catch what is no longer in any configuration.
 */
import { hidden, maskValue, secretNamePattern as secretName, withoutValues } from './secrets.ts';

export function withoutSecrets(text: string, known: readonly string[] = []): string {
  // Known values first: a pattern would cut one that contains a space in two.
  return withoutValues(text, known)
    .replace(new RegExp(`(name="${secretName}"[^>]*?\\svalue=")[^"]*`, 'gi'), `$1${hidden}`)
    .replace(new RegExp(`(value=")[^"]*("[^>]*?\\sname="${secretName}")`, 'gi'), `$1${hidden}$2`)
    .replace(
      new RegExp(
        `(\\\\*"name\\\\*":\\s*\\\\*"${secretName}\\\\*",\\s*\\\\*"value\\\\*":\\s*\\\\*")(?:[^"\\\\]|\\\\(?!"[,}]).)*`,
        'gi',
      ),
      `$1${hidden}`,
    )
    .replace(new RegExp(`("${secretName}":\\s*")(?:[^"\\\\]|\\\\.)*`, 'gi'), `$1${hidden}`)
    // `resource param db set passwd VALUE`, `configure set db.passwd VALUE`
    .replace(
      new RegExp(
        `(\\bset ${secretName} )((?:"(?:[^"\\\\]|\\\\.)*"'[^']*')*"(?:[^"\\\\]|\\\\.)*"|'[^']*'|[^\\s"\\\\]+)`,
        'gi',
      ),
      `$1${hidden}`,
    )
    .replace(
      new RegExp(`(\\b${secretName}=)(\\\\?"(?:[^"\\\\]|\\\\[^"]|\\\\"(?=[^\\s,}]))*"?|'[^']*'|[^\\s"\\\\]+)`, 'gi'),
      `$1${hidden}`,
    );
}

/** `password: value` and `Authorization: Bearer value`, but not `/etc/passwd: busy` or `credentials: No such process`. */
const labelledSecret = new RegExp(
  `((?<![\\w./-])${secretName}\\s*(?::|=)\\s+(?:(?:basic|bearer)\\s+)?)(?!no such |permission denied)(?:"[^"]*"|'[^']*'|\\S+)`,
  'gi',
);

/** A user name of this length is an access token. */
const tokenInUrl = /(https?:\/\/)[\w.~%-]{16,}(?=@)/gi;

/** Masks the credentials in URLs, options and command lines. */
export const withoutCredentials = (text: string): string => maskValue('', text).replace(tokenInUrl, `$1${hidden}`);

/** For a line that another program has logged, where secrets also appear after a label or in a URL. */
export const withoutLoggedSecrets = (line: string): string =>
  withoutCredentials(withoutSecrets(line)).replace(labelledSecret, `$1${hidden}`);
