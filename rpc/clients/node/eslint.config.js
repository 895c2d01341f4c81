'use strict';

const js = require('@eslint/js');
const globals = require('globals');

module.exports = [
  js.configs.recommended,
  {
    languageOptions: { globals: globals.node },
    rules: {
      curly: 'error',
      'no-multi-assign': 'error',
      'no-nested-ternary': 'error',
      'one-var': ['error', 'never'],
    },
  },
];
