/** The version of the running code. The build replaces it with one that names the commit; see packaging/version.ts. */
export const version: string = '0.9.0+source';

export const isBuiltVersion = (): boolean => !version.endsWith('+source');
