/** Turns a recipe's text into configuration. It is separate from the recipes, which help and completion load. */
import type { Configuration } from '@systole/cib';
import { Session } from '@systole/language/session';
import { LanguageProblem } from '@systole/language/text/problem';

/** Applies a recipe's statements to a configuration. Throws if they conflict with it. */
export function fitted(base: Configuration, name: string, text: string): Configuration {
  const session = new Session(base, {
    readFile: (path) => {
      throw new LanguageProblem(`a recipe cannot read files (${path})`);
    },
  });
  session.run(text, name);
  return session.draft.finish();
}
