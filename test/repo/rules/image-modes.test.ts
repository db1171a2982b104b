import { expect, it } from 'vitest';
import { readSource } from './source-files.js';

// COPY keeps the modes of a checkout, which may have been made under `umask 027`.
it.each([
  ['Dockerfile', '/app/'],
  ['examples/nest-orders/Dockerfile', '/app/examples/nest-orders/'],
])('%s makes all that it takes from its build readable', (path, folder) => {
  const text = readSource(path);
  const readable = /chmod -R a\+rX (.*)/.exec(text)?.[1]?.split(' ');
  const sources = [...text.matchAll(/^COPY --from=build (.*) \S+$/gm)].flatMap(([, paths]) => paths?.split(' ') ?? []);
  expect(readable).toEqual(
    [...new Set(sources.map((source) => source.slice(folder.length).replace(/\/.*/, '')))].toSorted(),
  );
});
