// express-session needs its stores to extend its own class. @fastify/session does not, and need not install it.
// This file is CommonJS because bundlers understand a require() inside try as an optional dependency.
try {
  exports.Store = require('express-session').Store;
} catch (error) {
  if (error.code !== 'MODULE_NOT_FOUND') throw error;
  exports.Store = require('node:events').EventEmitter;
}
