<h2>Errors</h2>
