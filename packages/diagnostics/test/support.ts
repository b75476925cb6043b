/** Shared helpers for tests that use the configuration language. */
import { type Configuration, emptyConfiguration } from '@systole/cib';
import { LanguageProblem, LanguageProblems } from '../../language/src/text/problem.ts';
import { Session, type SessionHost } from '../../language/src/session.ts';

export const noFiles: SessionHost = {
  readFile: (path) => {
    throw new LanguageProblem(`no file ${path}`);
  },
};

export const filesOf = (files: Readonly<Record<string, string>>): SessionHost => ({
  readFile: (path) => files[path] ?? noFiles.readFile(path),
});

/** Applies a script to `base` and returns the result. */
export function configured(script: string, base: Configuration = emptyConfiguration, host = noFiles): Configuration {
  const session = new Session(base, host);
  session.run(script, 'test.crm');
  return session.draft.finish();
}

/** Returns a script's errors, each as `line:column message`. */
export function problemsOf(script: string, base: Configuration = emptyConfiguration): readonly string[] {
  try {
    configured(script, base);
    return [];
  } catch (error) {
    const problems = error instanceof LanguageProblems ? error.problems : [error as LanguageProblem];
    return problems.map(({ place, message }) => `${place?.line ?? '?'}:${place?.column ?? '?'} ${message}`);
  }
}
