CREATE TABLE products AS
  SELECT id, 'product ' || id AS name, 199 + id AS cents, id % 20 AS category FROM generate_series(1, 200) AS id;
CREATE TABLE orders (id serial PRIMARY KEY, customer int NOT NULL, product int NOT NULL, discount int NOT NULL);
CREATE TABLE charges (order_id int PRIMARY KEY);

-- The incident `slow-statement` turns this trigger on.
CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(1.2); RETURN NEW; END';
CREATE TRIGGER audit BEFORE INSERT ON orders FOR EACH ROW EXECUTE FUNCTION audit();
ALTER TABLE orders DISABLE TRIGGER audit;

CREATE USER catalog IN ROLE pg_read_all_data;
CREATE USER orders IN ROLE pg_read_all_data, pg_write_all_data;
CREATE USER payments IN ROLE pg_write_all_data;
CREATE USER exporter IN ROLE pg_monitor;
ALTER USER catalog SET statement_timeout = '2s';
