files: {/logs/app.log: "user=ann password=a password=b\n\e[31mcard\e[0m 4111111111111111 order 4111111111111112\n"}
