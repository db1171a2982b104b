// The first step of the scripts that a fresh clone can run. It is ES5 and CommonJS, so that any Node can say that it is too old.
'use strict';

var oldest = Number(require('../package.json').engines.node.replace('>=', ''));

if (parseInt(process.versions.node, 10) >= oldest) {
  void require('./dependencies.mjs').installIfStale();
} else {
  console.error('Latchkey needs Node ' + oldest + ' or newer, but this is ' + process.version);
  process.exitCode = 1;
}
