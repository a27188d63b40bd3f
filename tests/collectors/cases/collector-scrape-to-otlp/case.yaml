wait: 15
