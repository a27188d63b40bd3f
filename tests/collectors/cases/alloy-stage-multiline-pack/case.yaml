files: {/logs/app.log: "@app.log"}
