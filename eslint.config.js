// Typed rules for everything TypeScript; in src/ also bans on whatever would make a run
// unrepeatable: time, randomness, timers, sockets and the process come in through ports, and only
// src/runtime/node/ may fetch them from Node.
import { defineConfig } from 'eslint/config';
import tseslint from 'typescript-eslint';

const BY_PORT = 'Only src/runtime/node/ may use this; protocol code takes it through a port.';

const ambientGlobals = [
  'process',
  'console',
  'performance',
  'crypto',
  'Buffer',
  'setTimeout',
  'setInterval',
  'setImmediate',
  'clearTimeout',
  'clearInterval',
  'clearImmediate',
  'queueMicrotask',
  'fetch',
  'navigator',
  'global',
  'globalThis',
  'require',
].map((name) => ({ name, message: BY_PORT }));

const REAL_TIMERS = 'Test runners fake this; use src/runtime/node/timers.ts.';

const fakedGlobals = ambientGlobals
  .filter(({ name }) => /^(set|clear|queue|performance)/.test(name))
  .map(({ name }) => ({ name, message: REAL_TIMERS }));

const ambientProperties = [
  { object: 'Date', property: 'now', message: BY_PORT },
  { object: 'Math', property: 'random', message: BY_PORT },
];

const ambientSyntax = [
  { selector: "NewExpression[callee.name='Date']", message: BY_PORT },
  { selector: "CallExpression[callee.name='Date']", message: BY_PORT },
  { selector: 'ExportDefaultDeclaration', message: 'Named exports only.' },
  { selector: "ExportSpecifier[exported.name='default']", message: 'Named exports only.' },
];

const nodeModules = {
  paths: [],
  patterns: [{ regex: '^node:(?!events$|util$)', message: BY_PORT }],
};

// Brotli and CRC-32 are pure functions that Node computes natively.
const nodeModulesOfZlib = { patterns: [{ regex: '^node:(?!zlib$)', message: BY_PORT }] };

// AES-GCM, the cipher of the memberlist wire, is a pure function that Node computes natively.
const nodeModulesOfCiphers = {
  paths: [
    {
      name: 'node:crypto',
      allowImportNames: ['createCipheriv', 'createDecipheriv', 'createHash', 'timingSafeEqual'],
      message: BY_PORT,
    },
  ],
  patterns: [{ regex: '^node:(?!events$|util$|crypto$)', message: BY_PORT }],
};

// Text out of bytes and back is a pure function too, and of Buffer's an order faster than any other.
const nodeModulesOfBytes = {
  paths: [{ name: 'node:buffer', allowImportNames: ['Buffer'], message: BY_PORT }],
  patterns: [{ regex: '^node:(?!events$|util$|buffer$)', message: BY_PORT }],
};

const safeTestCalls = [
  { from: 'package', package: 'node:test', name: ['test', 'it', 'describe', 'suite'] },
];

export default defineConfig(
  {
    ignores: [
      'dist/',
      '.test-dist/',
      'coverage/',
      'site/',
      'node_modules/',
      // Applications with their own packages and compilers. `npm run test:apps` builds them.
      'test/apps/hot-reload/',
      'test/apps/nest-new/',
      'test/apps/toolchains/',
      'test/apps/drivers/package/',
      'benchmarks/drivers/package/',
      'examples/drivers/',
      'examples/nestjs/',
      'examples/next-cache-tags/',
      'src/codec/generated/',
      'test/interop/vectors/',
    ],
  },
  { linterOptions: { reportUnusedDisableDirectives: 'error' } },
  {
    files: ['**/*.ts', '**/*.tsx'],
    extends: [tseslint.configs.strictTypeChecked],
    languageOptions: {
      parserOptions: { project: './tsconfig.test.json', tsconfigRootDir: import.meta.dirname },
    },
    rules: {
      eqeqeq: 'error',
      'no-control-regex': 'error',
      '@typescript-eslint/consistent-type-imports': 'error',
      '@typescript-eslint/switch-exhaustiveness-check': [
        'error',
        { allowDefaultCaseForExhaustiveSwitch: false, requireDefaultForNonUnion: false },
      ],
      '@typescript-eslint/no-floating-promises': [
        'error',
        { allowForKnownSafeCalls: safeTestCalls },
      ],
      '@typescript-eslint/no-confusing-void-expression': [
        'error',
        { ignoreArrowShorthand: true, ignoreVoidReturningFunctions: true },
      ],
      '@typescript-eslint/restrict-template-expressions': [
        'error',
        { allowNumber: true, allowBoolean: true },
      ],
      // "as T" after a check of the index says more than a silent assertion would.
      '@typescript-eslint/non-nullable-type-assertion-style': 'off',
    },
  },
  {
    // The page's code runs in a browser, and has types of its own.
    files: ['src/tools/page/browser/*.tsx'],
    languageOptions: { parserOptions: { project: './src/tools/page/browser/tsconfig.json' } },
  },
  {
    files: ['src/**/*.ts'],
    // Agents run in browsers too, and take time and chance from there.
    ignores: ['src/runtime/node/**', 'src/add-ons/agent/ports.ts'],
    rules: {
      'no-restricted-globals': ['error', ...ambientGlobals],
      'no-restricted-properties': ['error', ...ambientProperties],
      'no-restricted-syntax': ['error', ...ambientSyntax],
      'no-restricted-imports': ['error', nodeModules],
    },
  },
  {
    files: ['src/codec/**/*cipher*.ts', 'src/codec/**/aes*.ts'],
    rules: { 'no-restricted-imports': ['error', nodeModulesOfCiphers] },
  },
  {
    files: ['src/codec/protobuf-wire/brotli.ts', 'src/codec/bytes/crc32.ts'],
    rules: { 'no-restricted-imports': ['error', nodeModulesOfZlib] },
  },
  {
    files: [
      'src/codec/bytes/bytes.ts',
      'src/codec/bytes/kept-bytes.ts',
      'src/drivers/socket.io/message.ts',
    ],
    rules: { 'no-restricted-imports': ['error', nodeModulesOfBytes] },
  },
  {
    // The application's async context and tracers, and the state that copies of the package share, affect no run.
    files: ['src/runtime/host/{callbacks,shared-state,trace-point}.ts'],
    rules: { 'no-restricted-imports': 'off', 'no-restricted-globals': 'off' },
  },
  {
    files: ['src/runtime/node/**/*.ts'],
    rules: {
      'no-restricted-syntax': ['error', ...ambientSyntax.slice(2)],
      'no-restricted-globals': ['error', ...fakedGlobals],
      'no-restricted-properties': [
        'error',
        { object: 'process', property: 'nextTick', message: REAL_TIMERS },
      ],
    },
  },
  {
    files: [
      'test/**/*.ts',
      'benchmarks/**/*.ts',
      'examples/**/*.ts',
      'testkit/**/*.ts',
      'sim/**/*.ts',
    ],
    rules: {
      // Doubles of ports have methods that do nothing, and tests look into what they know is there.
      '@typescript-eslint/no-empty-function': 'off',
      '@typescript-eslint/no-non-null-assertion': 'off',
      '@typescript-eslint/no-unnecessary-type-parameters': 'off',
      '@typescript-eslint/require-await': 'off',
      '@typescript-eslint/unbound-method': 'off',
    },
  },
  {
    files: ['**/*.js'],
    languageOptions: { globals: { process: 'readonly', console: 'readonly', URL: 'readonly' } },
    rules: {
      'no-undef': 'error',
      'no-unused-vars': 'error',
      eqeqeq: 'error',
      'prefer-const': 'error',
    },
  },
);
