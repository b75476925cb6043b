/** A boot script that adds the user `systole-console` to a lab machine, which otherwise shares the host's files. */
export const withConsoleUser = [
  ['passwd', 'systole-console:x:64017:64017::/nonexistent:/usr/sbin/nologin'],
  ['group', 'systole-console:x:64017:'],
]
  .map(
    ([file, line]) =>
      `{ grep -v ^systole-console: /etc/${file}; echo '${line}'; } >/run/${file} && mount --bind /run/${file} /etc/${file} && `,
  )
  .join('');
