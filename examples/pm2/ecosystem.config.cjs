module.exports = {
  apps: [
    {
      name: 'web',
      script: 'main.mjs',
      exec_mode: 'cluster',
      instances: 3,
      // A reload stops an old worker only when the new one has joined the cluster and listens.
      wait_ready: true,
      listen_timeout: 30_000,
      kill_timeout: 10_000,
    },
  ],
};
