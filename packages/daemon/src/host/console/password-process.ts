/** Asks PAM once: a process of its own, since the answer takes up to seconds, and modules of others run in it. */
import { existsSync } from 'node:fs';
import process from 'node:process';
import { passwordCheck } from '@systole/linux/native/pam';
import type { PasswordAnswer, PasswordQuestion } from './passwords.ts';

/** Whoever has rules of his own for the console writes the first; else it is as for signing in over the network. */
const services = ['systole', 'sshd'];

process.once('message', (message) => {
  const { user, password, from } = message as PasswordQuestion;
  void passwordCheck().then(({ calls, problem }) => {
    const service = services.find((name) => existsSync(`/etc/pam.d/${name}`)) ?? 'other';
    const refused = calls === undefined ? problem : calls(service, user, password, from);
    const answer: PasswordAnswer = refused === undefined ? {} : { problem: refused };
    process.send?.(answer, () => process.exit());
  });
});
// The daemon has ended.
process.on('disconnect', () => process.exit());
