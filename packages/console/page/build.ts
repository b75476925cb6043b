/** Builds the page: the main script, the lazily loaded graph layout, one style sheet, the font and the document. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { findPackageJSON } from 'node:module';
import { dirname, join } from 'node:path';
import type { BuildOptions, Plugin } from 'rolldown';

/** In cascade order. */
const styleSheets = ['tokens', 'base', 'shell', 'components', 'views', 'charts'];
const fontPackage = '@fontsource-variable/inter';
/** Third-party code and assets in the page. Their licences are served as `/licenses.txt`. */
const bundledPackages = ['preact', 'lucide', '@dagrejs/dagre', '@dagrejs/graphlib', fontPackage];

const source = (name: string): string => readFileSync(join(import.meta.dirname, name), 'utf8');

const packageDirectory = (name: string): string => dirname(findPackageJSON(name, import.meta.url) ?? name);

/** The directories of the third-party packages in the page. */
export const pagePackages = bundledPackages.map((name) => packageDirectory(name));

const packageFile = (name: string, file: string): Buffer => readFileSync(join(packageDirectory(name), file));

/** File names contain a content hash, so browsers may cache the files indefinitely. */
const hashOf = (content: string | Buffer): string =>
  createHash('sha256').update(content).digest('base64url').slice(0, 8);

const assets: Plugin = {
  name: 'assets',
  generateBundle(_options, bundle) {
    const emit = (fileName: string, content: string | Buffer): string => {
      this.emitFile({ type: 'asset', fileName, source: content });
      return `/${fileName}`;
    };
    const script = Object.values(bundle).find((one) => one.type === 'chunk' && one.isEntry)?.fileName ?? '';
    const font = packageFile(fontPackage, 'files/inter-latin-wght-normal.woff2');
    const style = styleSheets
      .map((name) => source(`styles/${name}.css`))
      .join('')
      .replace('FONT', emit(`inter-${hashOf(font)}.woff2`, font));
    const stylePath = emit(`style-${hashOf(style)}.css`, style);
    emit('index.html', source('index.html').replace('STYLE', stylePath).replace('SCRIPT', `/${script}`));
    emit('icon.svg', source('icon.svg'));
    emit(
      'licenses.txt',
      bundledPackages.map((name) => `${name}\n\n${packageFile(name, 'LICENSE').toString()}`).join('\n\n'),
    );
  },
};

export const pageBuild = (directory: string) =>
  ({
    input: { page: join(import.meta.dirname, 'main.tsx') },
    platform: 'browser',
    tsconfig: join(import.meta.dirname, 'tsconfig.json'),
    plugins: [assets],
    output: {
      dir: directory,
      entryFileNames: '[name]-[hash].js',
      chunkFileNames: '[name]-[hash].js',
      format: 'esm',
      minify: true,
      comments: false,
    },
  }) satisfies BuildOptions;
