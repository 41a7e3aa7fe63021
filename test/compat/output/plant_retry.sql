-- Makes the delayed workflow $1 one whose first step has failed once, and is tried again in an hour.
insert into workflow_coordination.wait (workflow_id, step, step_name, kind, subject, topic, until, tries)
values ($1, 0, 'summarise', 'time', $1, '', now() + interval '1 hour', '{"Begun": 1, "Fault": "planted", "Spent": 0}')
